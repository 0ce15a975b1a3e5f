/**
 * R1 to R3: tests with crashes, partitions and traitors that every receipt matches the log, and that nobody can forge
 * one.
 */
import { expect, test } from 'vitest';
import { Random } from '../../../src/base/random.ts';
import { TangaroaError } from '../../../src/client/errors.ts';
import { verifyReceipt } from '../../../src/client/receipt-proof.ts';
import { hashHeader } from '../../../src/consensus/model/header.ts';
import type { LogIndex, NodeId } from '../../../src/consensus/model/ids.ts';
import { makeSigner } from '../../../src/crypto/sign.ts';
import { nativeDigest as digest } from '../../../src/platform/native-crypto.ts';
import { fakeEd25519 as ed25519 } from '../../../scripts/lib/protocol/fake-ed25519.ts';
import { healAllFaults, FaultInjector } from '../../../scripts/sim/simulator/faults.ts';
import { NO_PLAN_OVERRIDES } from '../../../scripts/sim/simulator/plan.ts';
import { SimCluster } from '../../../scripts/sim/simulator/cluster.ts';
import { randomSimPlan } from '../../../scripts/sim/simulator/random-plan.ts';
import { encodeBody } from '../../../src/wire/body.ts';
import {
  encodeExecutionRecord,
  encodeReceiptQuery,
  type Receipt,
} from '../../../src/wire/receipt.ts';
import { formatReceipt, parseReceipt } from '../../../src/wire/receipt-file.ts';
import { NODE_RUNTIME } from '../../../scripts/sim/node-runtime.ts';
import {
  simulatedClientClock,
  openClientInSimulator,
} from '../../../scripts/sim/simulator/clients/library.ts';
import { sampled } from '../../support/size.ts';

/** How many more receipts must arrive after the faults have ended. */
const LATER = 15;
const FORGERIES = 300;

test('R2: under random faults, with a node that lies to clients', { tags: 'long' }, () =>
  play(1, 1_500),
);

test.each(sampled(1, [2, 3, 4, 5, 6, 7]))(
  'R2: under the random faults of seed %i',
  { tags: 'long' },
  (seed) => play(seed, 4_000),
);

async function play(seed: number, stormMs: number): Promise<void> {
  const random = new Random(seed);
  const attacks = seed % 2 === 1 ? ['wrong-results'] : null;
  const drawn = randomSimPlan(seed, {
    ...NO_PLAN_OVERRIDES,
    nodes: 4,
    traitors: 1,
    attacks,
    healedDelayMs: 10,
  });
  const plan = {
    ...drawn,
    clients: 3,
    programs: 0,
    faultyClients: 0,
    changes: null,
    etcd: null,
    stormMs,
  };
  const world = new SimCluster(plan, random, NODE_RUNTIME);
  const programs = world.genesis.configuration.clients.map(({ id }) =>
    openClientInSimulator(id, world),
  );
  for (const node of world.nodes) node.start();
  const receipts: string[] = [];
  const failures: unknown[] = [];
  let isOver = false;
  const live = async (program: (typeof programs)[number], name: number): Promise<void> => {
    for (let i = 0; !isOver; i++) {
      const key = `${name} ${i % 3}`;
      const options = { receipt: true, timeoutMs: 3_000 };
      const asked = i % 3 === 2 ? program.get(key, options) : program.increment(key, 1n, options);
      const answer = await asked.catch((error: unknown) => {
        if (!(error instanceof TangaroaError)) failures.push(error);
        return null;
      });
      if (answer !== null) receipts.push(answer.receipt ?? '');
    }
  };
  for (const [name, program] of programs.entries()) void live(program, name);
  new FaultInjector(world, random.fork(), stormMs);
  await world.run(stormMs);
  const inStorm = receipts.length;
  healAllFaults(world);
  const boundMs = world.protocol.livenessBoundMs(world.honestNodes.map(({ status }) => status));
  await world.run(stormMs + boundMs, () => receipts.length >= inStorm + LATER);
  isOver = true;
  for (const program of programs) await program.close();
  expect(failures).toEqual([]);
  expect(receipts.length).toBeGreaterThanOrEqual(inStorm + LATER);
  const all = receipts.map((text) => checked(text, world));
  forge(all, world, random);
}

/** Checks a client's receipt: it must be valid, and name the committed entry. */
function checked(text: string, world: SimCluster): Receipt {
  const deps = { digest, ed25519, clock: simulatedClientClock(world) };
  expect(verifyReceipt(text, world.genesis, deps)).toMatchObject({ ok: true });
  const parsed = parseReceipt(text);
  if (!parsed.ok) throw new Error(parsed.reason);
  const { receipt } = parsed.value;
  const { header } = receipt;
  expect(hashHeader(header, digest)).toBe(world.checkers.agreement.hashAt(header.index));
  return receipt;
}

/** A faulty node combines the parts of all receipts that it has seen, and signs anything. */
function forge(all: readonly Receipt[], world: SimCluster, random: Random): void {
  const { clusterId, configuration } = world.genesis;
  const liar = configuration.voters.find((id) => !world.isHonest(id)) as NodeId;
  const { secretKey } = world.keysOf(liar).present;
  const signer = makeSigner({ self: liar, secretKey, clusterId, digest }, { ed25519, encodeBody });
  const saidOf = ({ request, ...execution }: Pick<Receipt, 'request' | 'header' | 'results'>) =>
    digest(encodeReceiptQuery(request)) + digest(encodeExecutionRecord(execution));
  const truths = new Set(all.map(saidOf));
  let forged = 0;
  while (forged < FORGERIES) {
    const [a, b, c] = [random.pick(all), random.pick(all), random.pick(all)];
    const header = random.chance(1, 2)
      ? b.header
      : { ...a.header, index: (a.header.index + 1) as LogIndex };
    const { request, commands } = random.chance(1, 2) ? a : c;
    const made = { request, commands, header, results: random.pick([a, b, c]).results };
    if (truths.has(saidOf(made))) continue;
    forged++;
    const nonce = '0f'.repeat(16);
    const said = { nonce, applied: header.index, prepared: header.index };
    const { signature } = signer.sign({
      kind: 'read-reply',
      epoch: a.epoch,
      queryDigest: digest(encodeReceiptQuery(request)),
      resultDigest: digest(encodeExecutionRecord(made)),
      ...said,
    });
    const others = new Map([...a.signatures, ...b.signatures].map((each) => [each.signer, each]));
    const signatures = [...others.set(liar, { signer: liar, ...said, signature }).values()];
    signatures.sort((x, y) => (x.signer < y.signer ? -1 : 1));
    const text = formatReceipt({ clusterId, receipt: { ...made, epoch: a.epoch, signatures } });
    expect(verifyReceipt(text, world.genesis, { digest, ed25519 }).ok).toBe(false);
  }
}
