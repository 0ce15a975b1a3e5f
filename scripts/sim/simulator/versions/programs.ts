/** A11: the programs of a simulated cluster's nodes. Each has some versions of one custom state machine. */
import { fromUtf8 } from '../../../../src/base/bytes.ts';
import type { Random } from '../../../../src/base/random.ts';
import type { NodeId } from '../../../../src/consensus/model/ids.ts';
import { toRawMachine } from '../../../../src/machine/custom-adapter.ts';
import type { RawMachine } from '../../../../src/machine/raw.ts';
import type { HostedMachine } from '../../../../src/machine/versions.ts';
import type { SharedReplicaDeps } from '../../../../src/server/protocols.ts';
import { keyValueAndCustomMachine } from '../combined-machine.ts';
import type { SimVersionsPlan } from '../plan.ts';

export const ALL_VERSIONS: readonly number[] = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10];
/** A mistyped version. No honest node ever has it. */
export const UNKNOWN_VERSION = 20;

/** Every result and record names the version that made it. Other clients of the seed use the key-value service. */
function machineOfVersion(version: number): RawMachine {
  const custom = toRawMachine(
    {
      name: 'marks',
      apply: (key, { state }) => {
        state.put(key, `written by ${version}`);
        return `${version}`;
      },
      query: () => `${version}`,
    },
    (_code, error) => {
      throw error;
    },
  );
  return keyValueAndCustomMachine(custom);
}

export function versionOfAnswer(answer: Uint8Array): number {
  return Number(fromUtf8(answer));
}

export interface SimProgramsDeps {
  readonly lie: SimVersionsPlan['lie'];
  readonly random: Random;
  readonly isHonest: (node: NodeId) => boolean;
}

export class SimPrograms {
  readonly #deps: SimProgramsDeps;
  /** The versions of the nodes that are rolled back. The others have all. */
  readonly #rolledBack = new Map<NodeId, readonly number[]>();
  /** How many false reports traitors have made. */
  lies = 0;
  /** How often a process has ended for lack of a version. */
  stops = 0;

  constructor(deps: SimProgramsDeps) {
    this.#deps = deps;
  }

  versionsOf(node: NodeId): readonly number[] {
    return this.#rolledBack.get(node) ?? ALL_VERSIONS;
  }

  isRolledBack(node: NodeId): boolean {
    return this.#rolledBack.has(node);
  }

  /** The node's next process has these versions; with null, all of them. */
  deploy(node: NodeId, versions: readonly number[] | null): void {
    if (versions === null) this.#rolledBack.delete(node);
    else this.#rolledBack.set(node, versions);
  }

  programOf(node: NodeId): HostedMachine {
    const { lie, isHonest } = this.#deps;
    const codeOf = (version: number): number =>
      lie === 'runs other code' && !isHonest(node) ? 1 : version;
    const versions = new Map(
      this.versionsOf(node).map((version) => [version, machineOfVersion(codeOf(version))]),
    );
    // The state machine itself stands for no version, so its results would be wrong in every epoch.
    return Object.assign(machineOfVersion(0), { versions });
  }

  /** What a traitor's replica uses in place of the truth. It also takes every switch from a client. */
  liesOf(node: NodeId, { processStatus }: SharedReplicaDeps): Partial<SharedReplicaDeps> {
    const { lie, random, isHonest } = this.#deps;
    if (isHonest(node) || lie === null) return {};
    const claimed = [...ALL_VERSIONS, UNKNOWN_VERSION];
    return {
      machineVersions: claimed,
      processStatus: () => {
        this.lies++;
        const denies = lie === 'denies' || (lie === 'wavers' && random.chance(1, 2));
        const machineVersions = denies ? [] : claimed;
        return { ...processStatus?.(), machineVersions, oldestMachineVersion: UNKNOWN_VERSION };
      },
    };
  }
}
