/**
 * The attacker's process. It runs the members that the attacker controls, or an outsider, and attacks between two
 * commands of the lab.
 */
import process from 'node:process';
import { Random } from '../../../src/base/random.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { readKeyFile } from '../../../src/storage/key-files.ts';
import { RealCluster } from '../../lib/cluster/real-cluster.ts';
import { clientKeyOf, STOLEN_CLIENT, STOLEN_READER_CLIENT } from '../lab/cluster.ts';
import type { LabAttack, OutsiderContext, OutsiderAttack, AttackerReport } from '../attack.ts';
import { attackNamed } from '../catalogue.ts';
import { attackOfScript } from '../script-attack.ts';
import {
  isThrownByScript,
  toScriptError,
  type CompiledScript,
  type ScriptError,
} from '../../sim/attack-script-file.ts';
import { serveParent } from '../../lib/processes/worker.ts';
import { TraitorMembers } from './members.ts';
import { AttackRecorder } from './recorder.ts';

export interface AttackerSetup {
  readonly attack: string;
  /** Set if the attack is a user's script, and not in the catalogue. */
  readonly script?: CompiledScript | undefined;
  /** The working directory of the cluster. */
  readonly cwd: string;
  /** The members that the attacker controls. */
  readonly captured: readonly string[];
  readonly seed: number;
}

export type AttackerRequest =
  | ({ readonly type: 'prepare' } & AttackerSetup)
  /** Restarts a member that leads, but should attack as a follower. */
  | { readonly type: 'restart'; readonly id: string }
  | { readonly type: 'attack' }
  /** Fails if the script has thrown an error, as do all later requests. */
  | { readonly type: 'check' }
  /** Ends the attack, and asks for its report. */
  | { readonly type: 'cease' };

/** How long an outsider may take to close what it opened. It has the lowest priority. */
const CLOSE_MS = 90_000;

interface Attacker {
  readonly members?: TraitorMembers;
  readonly begin: () => void;
  readonly cease: () => Promise<void>;
}

const notes = new AttackRecorder();
let attacker: Attacker | null = null;
let scriptError: ScriptError | null = null;

function attackIn({ attack, script, seed }: AttackerSetup): LabAttack {
  if (script === undefined) return attackNamed(attack);
  // A script may throw in a timer or a promise of its own, too.
  process.on('uncaughtException', (error) => {
    if (!isThrownByScript(error)) throw error;
    scriptError ??= toScriptError(script, error);
  });
  return attackOfScript(script, { seed, onError: (error) => (scriptError ??= error) });
}

async function prepare(setting: AttackerSetup): Promise<void> {
  const cluster = new RealCluster(setting.cwd);
  const attack = attackIn(setting);
  const captured = await Promise.all(
    setting.captured.map(async (id) => {
      const directory = cluster.dataDirectory(id);
      const { secretKey } = await readKeyFile(`${directory}/node.key`, 'node');
      return { id: id as NodeId, directory, secretKey };
    }),
  );
  switch (attack.by) {
    case 'leader':
    case 'follower': {
      let isOn = false;
      const { seed } = setting;
      const deps = { genesis: cluster.genesis, notes, isOn: () => isOn, seed };
      const members = new TraitorMembers(captured, attack, deps);
      await members.start();
      attacker = {
        members,
        begin: () => (isOn = true),
        cease: async () => {
          isOn = false;
          members.reportActions();
          return Promise.resolve();
        },
      };
      return;
    }
    case 'outsider': {
      const memberKeys = new Map(captured.map(({ id, secretKey }) => [id, secretKey]));
      attacker = await outsider(attack, setting.seed, cluster, memberKeys);
      return;
    }
    case 'disk':
      throw new Error(`${attack.name} needs no attacker process`);
  }
}

async function outsider(
  attack: OutsiderAttack,
  seed: number,
  cluster: RealCluster,
  memberKeys: ReadonlyMap<NodeId, Uint8Array>,
): Promise<Attacker> {
  const stop = new AbortController();
  const { genesis } = cluster;
  let begin = (): void => undefined;
  const begun = new Promise<void>((resolve) => (begin = resolve));
  const outside: OutsiderContext = {
    genesis,
    protocol: genesis.document.protocol,
    addresses: new Map(genesis.document.voters.map(({ id, address }) => [id, address])),
    clientKey: await clientKeyOf(cluster, STOLEN_CLIENT),
    readerKey: await clientKeyOf(cluster, STOLEN_READER_CLIENT),
    memberKeys,
    random: new Random(seed),
    begun,
    stop: stop.signal,
    did: (what, times) => notes.did(what, times),
    say: (line) => notes.say(line),
    broke: (guarantee) => notes.broke(guarantee),
    late: (guarantee) => notes.late(guarantee),
    unfinished: (reason) => notes.unfinished(reason),
    missed: (reason) => notes.missed(reason),
  };
  const done = attack.lurks === true ? attack.act(outside) : begun.then(() => attack.act(outside));
  // `cease` awaits this promise, and reports an earlier error then. This handler only prevents an "unhandled
  // rejection".
  done.catch(() => undefined);
  return {
    begin,
    cease: async () => {
      stop.abort();
      let timer: NodeJS.Timeout | undefined;
      const late = new Promise<never>((_, reject) => {
        timer = setTimeout(() => reject(new Error('the attack did not stop in time')), CLOSE_MS);
      });
      await Promise.race([done, late]).finally(() => clearTimeout(timer));
    },
  };
}

serveParent(async (request: AttackerRequest): Promise<unknown> => {
  if (request.type === 'prepare') return prepare(request);
  if (attacker === null) throw new Error('nothing was prepared');
  if (scriptError !== null) throw new Error(`the script failed at ${scriptError.message}`);
  switch (request.type) {
    case 'check':
      return null;
    case 'restart':
      if (attacker.members === undefined) throw new Error('an outsider has no node to restart');
      return attacker.members.restart(request.id);
    case 'attack':
      attacker.begin();
      return null;
    case 'cease': {
      await attacker.cease();
      const report: AttackerReport = notes.report;
      return report;
    }
  }
});
