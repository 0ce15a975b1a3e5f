/** Tests how an administrator's client makes and follows changes of the configuration (G3, G7). */
import { describe, expect, test } from 'vitest';
import { toHex } from '../../../src/base/bytes.ts';
import type { TangaroaClient } from '../../../src/client/client.ts';
import type { ChangeStep } from '../../../src/client/admin/reconfigurer.ts';
import type { Edit } from '../../../src/client/admin/edit.ts';
import type { Configuration, Member } from '../../../src/consensus/model/configuration.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { portableEd25519 } from '../../../src/crypto/ed25519.ts';
import { testSecretKey } from '../../../scripts/lib/fixtures/crypto.ts';
import { makeGenesisNonce } from '../../../src/wire/genesis.ts';
import { ADMIN_KEY, CLIENT_KEY, FakeCluster, type FakeClusterOptions } from '../fake-cluster.ts';
import { ReconfigurableFakeCluster } from '../reconfigurable-cluster.ts';

const publicKeyOf = (number: number): string =>
  toHex(portableEd25519.publicKey(testSecretKey(number)));
const ANNA: Edit = { type: 'add-client', name: 'anna', publicKey: publicKeyOf(77), role: 'writer' };
const ROTATE: Edit = { type: 'rotate-key', id: 'n2', publicKey: publicKeyOf(78) };

/** A cluster and an administrator's client. The next voters wait for `cluster.step()`. */
class Stage {
  readonly cluster: ReconfigurableFakeCluster;
  readonly client: TangaroaClient;
  readonly steps: ChangeStep[] = [];

  constructor(options: FakeClusterOptions = {}) {
    this.cluster = new ReconfigurableFakeCluster(options);
    this.client = this.cluster.client({ secretKey: ADMIN_KEY });
    this.cluster.steps = false;
  }

  get present(): Configuration {
    return this.cluster.present;
  }

  /** Collects all steps. */
  async follow(steps: AsyncIterable<ChangeStep>): Promise<void> {
    for await (const step of steps) this.steps.push(step);
  }

  until<T>(promise: Promise<T>): Promise<T> {
    return this.cluster.until(promise);
  }
}

describe('a change', () => {
  test('G3: is sent to all nodes until it is in force, and is done when the voters answer in its epoch', async () => {
    const stage = new Stage();
    await stage.until(stage.follow(stage.client.change(ANNA)));
    expect(stage.steps).toEqual([
      { type: 'epoch', epoch: 1, target: null },
      { type: 'done', epoch: 1 },
    ]);
    expect(stage.cluster.nodes.every(({ changes }) => changes.length > 0)).toBe(true);
    expect(stage.client.known.clients.map(({ name }) => name)).toEqual(['alice', 'anna', 'root']);
  });

  test('G3: is made again for the next configuration if another change came first', async () => {
    const stage = new Stage();
    stage.cluster.ignores = ({ configuration }) => configuration.epoch === 1;
    const following = stage.follow(stage.client.change(ANNA));
    await stage.cluster.clock.advance(1_000);
    stage.cluster.enter({ first: 'n3' as NodeId });
    await stage.until(following);
    expect(stage.steps.at(-1)).toEqual({ type: 'done', epoch: 2 });
    expect(stage.client.known.clients).toHaveLength(3);
  });

  test('that only concerns clients does not wait for voters that another change adds', async () => {
    const stage = new Stage();
    stage.cluster.enter({ target: stage.present.voters });
    await stage.until(stage.follow(stage.client.change(ANNA)));
    expect(stage.steps).toEqual([
      { type: 'epoch', epoch: 2, target: null },
      { type: 'done', epoch: 2 },
    ]);
    expect(stage.present.target).toEqual(stage.present.voters);
  });

  test('of an address is made if the node can still dial a quorum, and otherwise only on demand', async () => {
    const stage = new Stage();
    const move = (id: string, ignoreUnreachable = false): Promise<void> => {
      const edit = { type: 'move-member', id, address: `${id}.invalid:7101` } as const;
      return stage.follow(stage.client.change(edit, { ignoreUnreachable, unencrypted: true }));
    };
    stage.cluster.node(4).stop();
    await stage.until(move('n3'));
    stage.cluster.node(3).neverWelcomes = true;
    const error = await stage.cluster.failureOf(move('n2'));
    expect(error).toMatchObject({ code: 'unreachable', outcome: 'not-applied' });
    expect(String(error)).toContain('n2 at n2.invalid:7101');
    expect(stage.present.epoch).toBe(1);
    await stage.until(move('n2', true));
    expect(stage.present.epoch).toBe(2);
  });

  test('that is in force is never reported as not applied', async () => {
    const stage = new Stage();
    const steps = stage.client.change(ANNA);
    await stage.until(steps.next());
    stage.cluster.mute(1, 2, 3, 4);
    const error = await stage.cluster.failureOf(steps.next());
    expect(error).toMatchObject({ outcome: 'applied', retryable: false });
    expect(String(error)).toContain('the change took effect in epoch 1');
    expect(String(error)).not.toContain('Nothing was applied');
  });

  test('that removes its own author is done', async () => {
    const stage = new Stage();
    await stage.until(stage.follow(stage.client.change({ ...ANNA, role: 'admin' })));
    await stage.until(stage.follow(stage.client.change({ type: 'remove-client', name: 'root' })));
    expect(stage.steps.at(-1)).toEqual({ type: 'done', epoch: 2 });
  });

  test('P1: is made although a node is down', async () => {
    const stage = new Stage();
    stage.cluster.node(4).stop();
    const edit: Edit = { ...ANNA, role: 'writer:anna/' };
    await stage.until(stage.follow(stage.client.change(edit)));
    expect(stage.steps.at(-1)).toEqual({ type: 'done', epoch: 1 });
  });

  test('P1: is made within a short timeout although a node hangs', async () => {
    const stage = new Stage();
    await stage.until(stage.client.put('a', '1'));
    stage.cluster.mute(4);
    const change = stage.client.change({ ...ANNA, role: 'writer:anna/' }, { timeoutMs: 1_000 });
    await stage.cluster.until(stage.follow(change), 1_050);
    expect(stage.steps.at(-1)).toEqual({ type: 'done', epoch: 1 });
  });

  test('is not sent if the caller aborts first', async () => {
    const stage = new Stage();
    stage.cluster.mute(4);
    const end = new AbortController();
    // A11: the client first waits for each node to report the version.
    const edit: Edit = { type: 'set', machineVersion: 2 };
    const following = stage.follow(stage.client.change(edit, { signal: end.signal }));
    const failure = stage.cluster.failureOf(following);
    await stage.cluster.clock.advance(1_000);
    end.abort();
    expect(await failure).toMatchObject({ code: 'aborted', outcome: 'not-applied' });
    expect(stage.cluster.nodes.flatMap(({ changes }) => changes)).toEqual([]);
  });

  test('C15: is not sent again while `close` keeps the links open for a release', async () => {
    const stage = new Stage({ edition: 2 });
    const { cluster, client } = stage;
    const lock = await stage.until(client.lock('job'));
    cluster.ignores = () => true;
    const failure = stage.follow(client.change(ANNA)).catch((error: unknown) => error);
    await cluster.clock.advance(200);
    const { length } = cluster.node(1).changes;
    cluster.mute(1, 2, 3, 4);
    const closed = Promise.all([lock.release(), client.close()]);
    expect(await cluster.until(failure, 300)).toMatchObject({ code: 'closed', outcome: 'unknown' });
    await cluster.until(closed, 2_300);
    expect([length, cluster.node(1).changes.length]).toEqual([1, 1]);
  });

  test('G10: the first standby of a new cluster also replaces convicted voters', async () => {
    const standby = {
      type: 'add-standby',
      id: 'n9',
      address: 'localhost:9',
      publicKey: publicKeyOf(79),
    } as const;
    const old = new Stage();
    await old.until(old.follow(old.client.change(standby)));
    expect(old.present).toMatchObject({ standbys: ['n9'], replacesConvicted: false });

    const stage = new Stage({ nonce: makeGenesisNonce(new Uint8Array(24)) });
    const calm = { ...standby, replacesConvicted: false };
    await stage.until(stage.follow(stage.client.change(calm)));
    expect(stage.present.replacesConvicted).toBe(false);

    const next = new Stage({ nonce: makeGenesisNonce(new Uint8Array(24)) });
    await next.until(next.follow(next.client.change({ type: 'set', deadAfterMs: 9_000 })));
    await next.until(next.follow(next.client.change(standby)));
    expect(next.present.replacesConvicted).toBe(true);

    // A later standby changes nothing that an administrator has set meanwhile.
    const edit = { type: 'set', replacesConvicted: false, deadAfterMs: null } as const;
    await next.until(next.follow(next.client.change(edit)));
    const another = { ...standby, id: 'n8', address: 'localhost:8', publicKey: publicKeyOf(80) };
    await next.until(next.follow(next.client.change(another)));
    expect(next.present).toMatchObject({ standbys: ['n8', 'n9'], replacesConvicted: false });
    const strict = new Stage();
    await strict.until(
      strict.follow(strict.client.change({ type: 'set', replacesConvicted: true })),
    );
    await strict.until(strict.follow(strict.client.change(standby)));
    expect(strict.present).toMatchObject({ standbys: ['n9'], replacesConvicted: true });
  });

  test('has one timeout for all its steps', async () => {
    const stage = new Stage();
    const following = stage.follow(stage.client.change(ROTATE, { timeoutMs: 5_000 }));
    const error = await stage.cluster.failureOf(following, 5_500);
    expect(error).toMatchObject({ code: 'timeout', outcome: 'unknown' });
    expect(stage.steps[0]).toMatchObject({ type: 'epoch', epoch: 1 });
  });

  test.each([
    [CLIENT_KEY, 'tangaroa', 'client alice has the role writer'],
    [ADMIN_KEY, 'raft', 'plain Raft supports neither membership'],
  ] as const)(
    'is refused by the client before it sends anything',
    async (secretKey, protocol, reason) => {
      const cluster = new FakeCluster(4, protocol);
      const client = cluster.client({ secretKey });
      const error = await cluster.failureOf(client.change(ANNA)[Symbol.asyncIterator]().next());
      expect((error as Error).message).toContain(reason);
      expect(cluster.nodes.flatMap(({ changes }) => changes)).toEqual([]);
    },
  );
});

test('statusAll asks every member, including those of a configuration that the client only learns meanwhile', async () => {
  const cluster = new FakeCluster();
  const { id } = cluster.join();
  const publicKey = cluster.ed25519.publicKey(testSecretKey(4));
  const standby: Member = { id, publicKey, address: '127.0.0.1:7005', nextKey: null };
  const { members } = cluster.genesis.configuration;
  cluster.enter({ members: [...members, standby], standbys: [id] });
  const reports = await cluster.until(cluster.client().statusAll());
  expect(reports.map(({ node, ok }) => `${node} ${ok}`)).toEqual(
    [1, 2, 3, 4, 5].map((number) => `n${number} true`),
  );
});

describe('a change of voters', () => {
  const joint = async (): Promise<{ stage: Stage; following: Promise<void> }> => {
    const stage = new Stage();
    const following = stage.follow(stage.client.change(ROTATE));
    following.catch(() => undefined);
    await stage.cluster.clock.advance(2_000);
    expect(stage.present.target).toEqual(['n1', 'n2', 'n3', 'n4']);
    return { stage, following };
  };

  test('is done when the next voters vote with their new keys', async () => {
    const { stage, following } = await joint();
    stage.cluster.step();
    await stage.until(following);
    expect(stage.steps.map(({ type }) => type)).toEqual(['epoch', 'joining', 'done']);
  });

  test('that is cancelled is not done, although the same nodes vote', async () => {
    const { stage, following } = await joint();
    const other = stage.cluster.client({ secretKey: ADMIN_KEY });
    await stage.until(stage.follow(other.change({ type: 'cancel' })));
    const error = await stage.cluster.failureOf(following);
    expect((error as Error).message).toContain('another change cancelled this one');
  });

  test('G8: the client lists no node with a key that a removed node has erased', async () => {
    const stage = new Stage();
    stage.cluster.steps = true;
    const n5 = { id: 'n5', publicKey: publicKeyOf(79), address: '127.0.0.1:7005' };
    const add: Edit = { type: 'add-standby', ...n5 };
    await stage.until(stage.follow(stage.client.change(add)));
    await stage.until(stage.follow(stage.client.change({ type: 'remove-member', id: 'n5' })));
    const edits: readonly Edit[] = [
      add,
      { type: 'add-member', ...n5 },
      { type: 'replace-member', id: 'n1', by: n5 },
      { type: 'replace-member', id: 'n1', by: { ...n5, id: 'n1' } },
      { ...ANNA, publicKey: n5.publicKey },
    ];
    const reason = 'its key belonged to n5, and was erased when epoch 2 began';
    for (const edit of edits) {
      const changed = stage.follow(stage.client.change(edit));
      expect(((await stage.cluster.failureOf(changed)) as Error).message).toContain(reason);
      const prepared = stage.client.prepareChange(edit);
      expect(((await stage.cluster.failureOf(prepared)) as Error).message).toContain(reason);
    }
  });

  test('G8: only a running node may get the key of a change that was cancelled', async () => {
    const { stage, following } = await joint();
    await stage.until(stage.follow(stage.client.change({ type: 'cancel' })));
    await stage.cluster.failureOf(following);
    const by = { id: 'n2', publicKey: publicKeyOf(78), address: '127.0.0.1:7002' };
    const returned = stage.client.prepareChange({ type: 'replace-member', id: 'n2', by });
    expect(((await stage.cluster.failureOf(returned)) as Error).message).toContain('was erased');
    const { text } = await stage.until(stage.client.prepareChange(ROTATE));
    expect((await stage.until(stage.client.readChange(text))).missing).toBe(0);
  });

  test('G7: the client transfers the leadership if all nodes are ready and nothing happens', async () => {
    const { stage, following } = await joint();
    await stage.cluster.clock.advance(10_000);
    expect(stage.present).toMatchObject({ epoch: 1, first: 'n1' });
    await stage.cluster.clock.advance(8_000);
    expect(stage.present).toMatchObject({ epoch: 2, first: 'n2' });
    expect(stage.present.target).not.toBe(null);
    stage.cluster.step();
    await stage.until(following);
    expect(stage.steps.at(-1)).toEqual({ type: 'done', epoch: 3 });
  });

  test('G7: the client does not transfer the leadership while a joining node is silent', async () => {
    const { stage } = await joint();
    stage.cluster.node(2).stop();
    await stage.cluster.clock.advance(25_000);
    expect(stage.present.epoch).toBe(1);
    expect(stage.steps.at(-1)).toEqual({
      type: 'joining',
      nodes: [
        {
          node: 'n2',
          caughtUp: null,
          lacks: expect.stringMatching(/^it does not answer \(.+\)$/u) as unknown,
        },
      ],
    });
  });
});

describe('a change that several administrators sign', () => {
  /** A cluster in which both alice and root must sign. */
  const shared = (): Stage => {
    const stage = new Stage();
    const clients = stage.present.clients.map((each) => ({ ...each, role: 'admin' as const }));
    stage.cluster.enter({ clients, administrators: 2 });
    return stage;
  };

  test.each([true, false])(
    'works with separate copies (%s), or one after another',
    async (isCopied) => {
      const stage = shared();
      const alice = stage.cluster.client({ secretKey: CLIENT_KEY });
      const first = await stage.until(stage.client.prepareChange(ANNA));
      expect(first).toMatchObject({ signedBy: ['root'], missing: 1 });
      const early = stage.follow(stage.client.submitChange(first.text));
      expect(await stage.cluster.failureOf(early)).toMatchObject({ code: 'forbidden' });
      const second = await stage.until(
        isCopied ? alice.prepareChange(ANNA) : alice.signChange(first.text),
      );
      expect(second.missing).toBe(isCopied ? 1 : 0);
      const texts = isCopied ? [first.text, second.text] : second.text;
      await stage.until(stage.follow(stage.client.submitChange(texts)));
      expect(stage.present.clients).toHaveLength(3);
    },
  );

  test('refuses a text that is no change, or belongs to another one, and says why', async () => {
    const stage = shared();
    const { text } = await stage.until(stage.client.prepareChange(ANNA));
    const other = await stage.until(stage.client.prepareChange({ type: 'lead', id: 'n4' }));
    const cases: readonly (readonly [string | readonly string[], string])[] = [
      ['hello', 'it is not a signed change: not JSON'],
      ['{}', 'it is not a signed change'],
      [[], 'no signed change was given'],
      [text.slice(0, -40), 'it ends unexpectedly'],
      [text.replace(/..",?\n\}/u, '"\n}'), 'it was modified or truncated'],
      [text.replace(/"cluster": ".{4}/u, '"cluster": "0000'), 'it belongs to another cluster'],
      [[text, other.text], 'the signed copies describe different changes'],
    ];
    for (const [texts, reason] of cases) {
      const submitted = stage.follow(stage.client.submitChange(texts));
      const error = await stage.cluster.failureOf(submitted);
      expect((error as Error).message).toContain(reason);
    }
  });
});
