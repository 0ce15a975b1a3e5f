/** W21: the sealing key of a run's etcd servers, with which the checkers also decrypt the log. */
import { fromHex, utf8 } from '../../../../src/base/bytes.ts';
import { Random } from '../../../../src/base/random.ts';
import { Sealer } from '../../../../src/client/sealing/sealer.ts';
import { portableDigest } from '../../../../src/crypto/digest.ts';
import type { EtcdCommand } from '../../../../src/etcd/machine/command.ts';
import type { EtcdOperation } from '../../../../src/etcd/machine/transaction-layout.ts';
import { makeSealingKey } from '../../../../src/wire/sealing-file.ts';

const SECRET: Uint8Array = fromHex(portableDigest(utf8('the programs'))) as Uint8Array;

/** Creates a sealer for the empty prefix, which covers all keys. */
export function simulatedSealer(): Sealer {
  const keys = [makeSealingKey(SECRET, 0, portableDigest)];
  const files = [{ prefix: '', keys }];
  const random = new Random(1);
  const randomBytes = (count: number): Uint8Array =>
    Uint8Array.from({ length: count }, () => random.below(256));
  return new Sealer(() => files, { randomBytes, wallMs: () => 0 });
}

/** Returns a function that decrypts the sealed values in a command. */
export function makeCommandDecrypter(sealer: Sealer): (command: EtcdCommand) => EtcdCommand {
  const open = <O extends EtcdCommand | EtcdOperation>(command: O): O => {
    if (command.type === 'transaction')
      return { ...command, then: command.then.map(open), else: command.else.map(open) };
    if (command.type !== 'put' || command.value === null) return command;
    return { ...command, value: sealer.open(command.key, command.value) };
  };
  return open;
}
