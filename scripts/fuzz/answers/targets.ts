/** The property "one liar changes nothing" as targets of the fuzzer. An input only seeds the generators. */
import { Random } from '../../../src/base/random.ts';
import { nativeDigest } from '../../../src/platform/native-crypto.ts';
import type { FuzzTarget, FuzzVerdict } from '../target.ts';
import { lieToClient } from './client-calls.ts';
import { lieToGateway } from './gateway-calls.ts';

export function seededInputs(
  run: (random: Random) => Promise<FuzzVerdict>,
): Pick<FuzzTarget, 'shape' | 'seeds' | 'mutations' | 'run'> {
  return {
    shape: 'bytes',
    seeds: () => [0, 1].map((byte) => new Uint8Array(8).fill(byte)),
    mutations: [(_, random) => Uint8Array.from({ length: 8 }, () => random.below(256))],
    run: (input) => run(new Random(Number.parseInt(nativeDigest(input).slice(0, 8), 16))),
  };
}

function liarTarget(victim: string, lieTo: (random: Random) => Promise<FuzzVerdict>): FuzzTarget {
  return {
    name: `${victim}-answers`,
    takes: `generated answers of one faulty node to a ${victim}, while honest ones are late or lost`,
    holds: 'only true results and outcomes; no call fails unless honest answers are missing',
    ...seededInputs(lieTo),
  };
}

export const ANSWER_TARGETS: readonly FuzzTarget[] = [
  liarTarget('client', lieToClient),
  liarTarget('gateway', lieToGateway),
];
