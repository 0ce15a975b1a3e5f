/**
 * B3: restores a cluster when no party has all keys. Each party builds the founding entry and the state from its own
 * copy of the source, and signs them with the key of its new node. A party's directory is complete once a quorum has
 * signed the same entry and state.
 */
import path from 'node:path';
import { createRestoredLog, writeRestoredState } from '../../backup/restored-cluster.ts';
import {
  certifyRestoreProposal,
  signRestoreProposal,
  buildRestoredClusterEntry,
  verifyRestoreSignatures,
} from '../../backup/restore-proposal.ts';
import type { RestoreSignatures } from '../../backup/restore-proposal.ts';
import type { RestoreInput } from '../../backup/restore-input.ts';
import { fromHex, toHex } from '../../base/bytes.ts';
import { toJsonFields, JsonError, parseJson } from '../../base/json.ts';
import { keptSpaceLimits } from '../../base/space-limit.ts';
import { formatBytes, formatList, sanitizeRemoteText, shellQuote } from '../../base/text.ts';
import { isNodeId } from '../../consensus/model/ids.ts';
import type { NodeId } from '../../consensus/model/ids.ts';
import { quorumSize } from '../../consensus/model/quorum.ts';
import { DAY_MS } from '../../network/tls/expiry.ts';
import { nativeDigest } from '../../platform/native-crypto.ts';
import {
  clientsKeptByRestore,
  copyClientSecrets,
  isDirectoryOfCluster,
} from '../../server/old-cluster.ts';
import type { RestoreSource } from '../../server/restore-source.ts';
import { readKeyFile } from '../../storage/key-files.ts';
import { NODE_KEY_FILE } from '../../storage/node-keys.ts';
import { checkGenesis } from '../../wire/genesis.ts';
import type { Genesis, GenesisDocument } from '../../wire/genesis.ts';
import { CliError } from '../cli-error.ts';
import type { CliContext } from '../command.ts';
import { ProgressLine } from '../output/progress.ts';
import { joinLines } from '../output/text.ts';
import { withProgramName } from '../printed-commands.ts';
import { displayPath } from './files.ts';
import {
  checkGenesisListsOwnKeys,
  describeCluster,
  isUsedDataDirectory,
  saveGenesisAndEpochs,
  openParticipantDirectory,
} from './participant-directory.ts';
import type { ParticipantKeyDirectory } from './participant-directory.ts';
import { shortHex } from './members.ts';
import {
  genesisDifferences,
  genesisFromRequests,
  readGenesisInputs,
  genesisWarnings,
} from './genesis-inputs.ts';
import type { GenesisInputs } from './genesis-inputs.ts';
import { parametersFromFlags } from './plan.ts';

/**
 * W16: how long the old cluster is assumed to have run after the time of the join requests, the only time on which all
 * parties agree. The new cluster skips so many revisions per millisecond that this margin in practice covers more than
 * a year.
 */
const TIME_MARGIN_MS: number = 30 * DAY_MS;

/**
 * A line that a party has appended to its file. The signatures cover only the `RestoreSignatures`; the other fields explain why
 * two parties disagree.
 */
interface SignatureLine extends RestoreSignatures {
  /** Describes the last entry of the party's source. */
  readonly after: string;
  readonly genesis: Genesis;
}

/**
 * Restores the cluster into the party's directory `target`. Client keys are copied from `old`, the directory of the old
 * cluster.
 */
export async function restoreFromJoinRequests(
  cli: CliContext,
  source: RestoreSource,
  { target, old }: { readonly target: string; readonly old: string },
): Promise<void> {
  const { flags, err } = cli;
  const parties = await readGenesisInputs(cli, flags.request ?? []);
  const theirs = parties.consents.map(([location, text]) => parseSigned(location, text));
  const home = await openParticipantDirectory(target, displayPath(target, cli.cwd));
  refuseWithoutNode(home);
  await using line = new ProgressLine(err);
  const origin = await source.origin(
    (entry, last) => void line.draw(() => `executed ${entry} of ${last} entries`),
  );
  const genesis = genesisFor(cli, parties, origin);
  checkGenesisListsOwnKeys(home, genesis);
  const start = withProgramName(
    `Start the node: tangaroa start ${shellQuote(home.shown)}\n`,
    cli.program,
  );
  if (isUsedDataDirectory(target)) {
    // An earlier run may have completed the directory, if the other parties had already signed.
    if (await isDirectoryOfCluster({ ...source, genesis }, target))
      return err.write(`${home.shown} is complete already. ${start}`);
    throw new CliError('environment', `${home.shown} belongs to another cluster`, {
      code: 'directory-exists',
      hint: 'begin in a new directory, with tangaroa join',
    });
  }
  const reason = { type: 'restored', from: origin.genesis.clusterId } as const;
  const entry = buildRestoredClusterEntry(genesis, origin.last, genesis.document.createdMs, reason);
  const founding = await writeRestoredState(target, { genesis, entry }, origin, {
    laterMs: TIME_MARGIN_MS,
    onProgress: (bytes) => void line.draw(() => `${formatBytes(bytes)} of the state`),
  });
  await line.clear();

  const { name, secretKey } = await readKeyFile(path.join(target, NODE_KEY_FILE), 'node');
  const own = {
    ...signRestoreProposal(founding, name as NodeId, secretKey),
    after: endOf(origin),
    genesis,
  };
  const equal = theirs.filter((each) => verifyRestoreSignatures(founding, each));
  if (equal.every(({ signer }) => signer !== own.signer)) await cli.out.write(formatSigned(own));
  const consents = new Map([...equal, own].map((each) => [each.signer, each]));
  // The parties that signed something else. A party that has repeated the command has several lines, and only its last
  // line counts.
  const others = new Map(
    theirs.filter(({ signer }) => !consents.has(signer)).map((each) => [each.signer, each]),
  );
  const certified = certifyRestoreProposal(founding, [...consents.values()]);
  const missing = quorumSize(genesis.document.voters.length) - consents.size;
  await err.write(describeCluster(home, genesis, [certified.proof], err.style).text);
  await err.write(
    joinLines([
      ...genesisWarnings(parties, genesis),
      ...[...others.values()].map((each) => disagreement(own, each)),
      `${formatList([...consents.keys()].sort())} signed the state after ${own.after}`,
    ]),
  );
  if (missing > 0)
    return err.write(
      `${missing} more must sign it. Add the line on standard output to your file, send that to all others, and run this again with their new files\n`,
    );

  await source.recovery?.retire();
  if (await isDirectoryOfCluster(source, old))
    await copyClientSecrets(old, target, genesis.document.clients);
  await saveGenesisAndEpochs(home, genesis, []);
  await createRestoredLog(target, certified, origin);
  await err.write(`that is a quorum. ${start}`);
}

function refuseWithoutNode({ shown, keys }: ParticipantKeyDirectory): void {
  if (keys.every(({ kind }) => kind !== 'node'))
    throw new CliError('environment', `there is no key of a node in ${shown}`, {
      code: 'no-key',
      hint: `make it, and send the file to all others: tangaroa join ${shellQuote(shown)} --name NAME --address HOST:PORT > NAME.json`,
    });
}

function genesisFor({ flags }: CliContext, parties: GenesisInputs, origin: RestoreInput): Genesis {
  const { configuration, genesis, last } = origin;
  const { protocol, service, name } = genesis.document;
  return genesisFromRequests(flags, parties, {
    protocol,
    service,
    name: flags.name ?? name,
    sealed: configuration.sealed,
    administrators: flags.administrators ?? configuration.administrators,
    limits: flags.limits === undefined ? configuration.limits : keptSpaceLimits(flags.limits),
    parameters: parametersFromFlags(flags, configuration.parameters),
    known: clientsKeptByRestore(origin, []),
    // V1: the seed makes the cluster id depend on the restored data. A party that repeats the command with other data
    // then signs for another cluster, which is not equivocation.
    seed: `${genesis.clusterId} ${last.hash} ${origin.machine}`,
  });
}

function endOf({ last: { header, hash }, genesis }: RestoreInput): string {
  const time = new Date(header.timestamp).toISOString().replace(/\.\d+/u, '');
  return `entry ${header.index} (${shortHex(hash)}) of the cluster ${shortHex(genesis.clusterId)}, of ${time}`;
}

function disagreement(own: SignatureLine, other: SignatureLine): string {
  const sources =
    own.after === other.after ? [] : [`its source ends with ${sanitizeRemoteText(other.after)}`];
  const found = [...sources, ...genesisDifferences(own.genesis, other.genesis)];
  const why = found.join('; ') || 'its line was changed, or its source has another file machine';
  return `warning: ${other.signer} has signed something else: ${why}`;
}

function formatSigned({ signer, response, checkpoint, after, genesis }: SignatureLine): string {
  const signatures = [response, checkpoint].map(toHex);
  return `${JSON.stringify({ restore: signer, signatures, after, genesis: genesis.document })}\n`;
}

/** @throws CliError */
function parseSigned(location: string, text: string): SignatureLine {
  try {
    const { restore: signer, signatures, after, genesis } = toJsonFields(parseJson(text));
    const texts: readonly unknown[] = Array.isArray(signatures) ? signatures : [];
    const [response, checkpoint] = texts.map((hex) =>
      typeof hex === 'string' && hex.length === 128 ? fromHex(hex) : null,
    );
    const checked = checkGenesis(genesis as GenesisDocument, nativeDigest);
    const isNamed = typeof signer === 'string' && isNodeId(signer) && typeof after === 'string';
    if (isNamed && response && checkpoint && checked.ok)
      return { signer, response, checkpoint, after, genesis: checked.genesis };
  } catch (error) {
    if (!(error instanceof JsonError)) throw error;
  }
  throw new CliError(
    'input',
    `${location} is not what tangaroa restore prints: it was changed or cut off`,
    {
      code: 'bad-request',
      hint: 'remove that line, and have its party send its file again',
    },
  );
}
