/**
 * Calls every export of both packages with arguments of which one part is wrong. The call may work without that part,
 * or fail with a `TangaroaError`. An internal error (TypeError, AssertionError) means that a check is missing.
 */
import { expect, test } from 'vitest';
import { AdminClient } from '../../src/client/admin/administration.ts';
import * as library from '../../src/library/index.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { signerOf, makeEvidence } from '../support/valid-evidence.ts';
import { fakeEd25519, testSecretKey } from '../../scripts/lib/fixtures/crypto.ts';
import { CLIENT_KEY, FakeCluster } from './fake-cluster.ts';

type Call = (...args: unknown[]) => unknown;

const JUNK: readonly unknown[] = [
  undefined,
  null,
  true,
  -1,
  Number.NaN,
  2 ** 60,
  -5n,
  '',
  'x',
  '\ud800',
  Symbol('s'),
  [],
  [null],
  {},
  { x: 1 },
  new Map(),
  new Uint8Array(3),
  Promise.resolve(),
];

const cluster = new FakeCluster(1, 'tangaroa', { ed25519: library.portableEd25519 });
const { genesis } = cluster;
cluster.enter({});
const epochs = cluster.node(1).epochs.proofsAfter(genesis.configuration.epoch);
const { portableDigest: digest, portableEd25519: ed25519 } = library;
const secretKey = CLIENT_KEY;
const key = 'k';
const options = { timeoutMs: 5, signal: new AbortController().signal };
const read = { ...options, consistency: 'local', node: 'n1' };
const events = { opened() {}, received() {}, closed() {} };
const webSocket = class {
  close(): void {}
};
const globals = { WebSocket: webSocket, crypto, performance, Date, queueMicrotask };
const timers = { setInterval, clearInterval };
const compares = [
  { type: 'value', key, relation: 'equal', value: 5n },
  { type: 'revision', key, relation: 'equal', revision: 5n },
  { type: 'exists', key, exists: true },
];
const conditions = [...compares, { key, counter: '5' }, { key, relation: 'less', revision: '5.1' }];
const operations = [
  { type: 'put', key, value: 'v' },
  { type: 'put', key, counter: 5n },
  { type: 'increment', key, by: '5' },
  { type: 'get', key },
];
const body = makeEvidence(
  'n3' as NodeId,
  signerOf(
    { self: 'n3' as NodeId, secretKey: testSecretKey(2), clusterId: genesis.clusterId },
    fakeEd25519,
  ),
);
const deps = { digest, ed25519: fakeEd25519 };
const checker = new library.EvidenceChecker(genesis, deps);
const detail = { outcome: 'unknown', retryable: true, missing: [] };
const by = { id: 'n9', publicKey: 'ab', address: 'h:1' };
const missing = [{ node: 'n1', address: 'h:1', reason: 'gone' }];

/** A closed client, on which valid calls fail with `closed`. */
function closedClient(): library.TangaroaClient {
  const client = new FakeCluster().client();
  void client.close();
  return client;
}

function open(...args: readonly unknown[]): void {
  const made = Reflect.construct(library.TangaroaClient, args) as library.TangaroaClient;
  void made.close();
}

/** Valid arguments for each export, and for each method of a class. */
const RIGHT: Readonly<Record<string, readonly unknown[]>> = {
  openClient: [{ genesis, secretKey: testSecretKey(5), timeoutMs: 5, epochs, tls: { ca: '' } }],
  readCluster: ['no-such-directory', 'writer'],
  restore: [['no-such-directory'], { to: 'nowhere', cluster: 'no-such-directory', addresses: {} }],
  startNode: [
    {
      store: 'no-such-directory',
      listen: 'h:1',
      machine: { name: 'm', apply() {}, query() {}, certified: true },
      checkDeterminism: true,
    },
    { log() {}, stop: options.signal },
  ],
  nodeClientDeps: [{ ca: '' }],
  nodeTransport: ['127.0.0.1:1', events],
  readKeyFile: ['no-such-file', 'client'],
  KeyFileError: ['key-missing', 'path', 'message', new Error('cause')],
  TangaroaClient: [
    { genesis, secretKey, queueBytesMax: 5 },
    { ...library.nodeClientDeps(), ...deps },
  ],
  TangaroaError: ['timeout', 'message', detail],
  describeMissing: [missing],
  EvidenceChecker: [genesis, deps],
  verifyEvidence: ['{}', genesis, deps],
  verifyReceipt: ['{}', genesis, deps, epochs, { key, minIndex: 5n }],
  revisionIndex: [5n],
  revisionOrder: [5n],
  formatRevision: [5n],
  parseRevision: ['17.2'],
  keyText: [{ key: new Uint8Array(1) }],
  browserDeps: [{ ...globals, ...timers }, { scheme: 'ws' }],
  webSocketTransport: [webSocket, { scheme: 'ws' }],
  parseGenesis: ['{}', digest],
  parseEpochs: [library.formatEpochs(epochs), genesis, deps],
  formatEpochs: [epochs],
  parseKeyFile: ['', digest],
  portableDigest: [new Uint8Array()],
  'portableEd25519.verify': [new Uint8Array(64), new Uint8Array(), new Uint8Array(32)],
  'portableEd25519.sign': [new Uint8Array(), secretKey],
  'portableEd25519.publicKey': [secretKey],
  'client.put': [key, 'v', options],
  'client.get': [key, read],
  'client.delete': [key, options],
  'client.deleteRange': [{ prefix: 'a' }, { signal: options.signal, timeoutMs: options.timeoutMs }],
  'client.increment': [key, 5n, options],
  'client.transaction': [{ if: conditions, then: operations, else: operations }, options],
  'client.scan': [
    { start: 'a', end: 'b' },
    { ...read, limit: 5, pageSize: 5, snapshot: true },
  ],
  'client.scanPage': [{ prefix: 'a' }, { ...read, limit: 5 }],
  'client.watch': [{ prefix: 'a' }, { signal: options.signal, timeoutMs: options.timeoutMs }],
  'client.changes': [{ prefix: 'a' }, { signal: options.signal, timeoutMs: options.timeoutMs }],
  'client.lock': [key, { ...options, ttlMs: 5_000, value: 'v' }],
  'client.tryLock': [key, { ...options, ttlMs: 5_000, value: 'v' }],
  'client.propose': ['command', options],
  'client.read': ['query', read],
  'client.status': ['n1', options],
  'client.statusAll': [{ ...options, waitForAll: false }],
  'client.evidence': [options],
  'client.configuration': [options],
  'client.change': [
    { type: 'replace-member', id: 'n1', by },
    { ...options, allowFaults: 0 },
  ],
  'client.nextKey': ['n1', options],
  'client.followChange': [options],
  'client.prepareChange': [{ type: 'add-standby', ...by, deadAfterMs: 5_000 }, options],
  'client.readChange': ['{}', options],
  'client.signChange': ['{}', options],
  'client.submitChange': [['{}'], options],
  'client.close': [],
  'checker.line': ['{}'],
  'checker.body': [body],
  transport: ['127.0.0.1:1', events],
};

const client = closedClient();
const CLASSES: Readonly<Record<string, Call>> = {
  TangaroaClient: open,
  TangaroaError: (...args) => Reflect.construct(library.TangaroaError, args) as unknown,
  KeyFileError: (...args) => Reflect.construct(library.KeyFileError, args) as unknown,
  EvidenceChecker: (...args) => Reflect.construct(library.EvidenceChecker, args) as unknown,
  transport: library.webSocketTransport(webSocket as never) as Call,
};

/**
 * State machines throw `Rejected`, with any content. With valid arguments, `startTestCluster` would start clusters.
 * Programs only catch the errors in this list.
 */
const ELSEWHERE = [
  'Rejected',
  'startTestCluster',
  'BackupError',
  'DamageError',
  'DiskError',
  'GenesisMismatchError',
  'HaltedError',
  'ListenError',
  'TlsError',
];

/** Programs pass these to `map`, which adds arguments. */
const FOR_MAP = ['formatRevision', 'parseRevision', 'keyText'];

/** The exports and the methods of exported classes and objects. */
const CALLS: Readonly<Record<string, Call>> = {
  ...(Object.fromEntries(
    Object.entries(library).filter(
      ([name, value]) => typeof value === 'function' && !ELSEWHERE.includes(name),
    ),
  ) as Record<string, Call>),
  ...methodsOf('portableEd25519', ed25519),
  ...methodsOf('client', client, library.TangaroaClient.prototype),
  ...methodsOf('client', client, AdminClient.prototype),
  ...methodsOf('checker', checker, library.EvidenceChecker.prototype),
  ...CLASSES,
};

function methodsOf(name: string, self: object, prototype: object = self): Record<string, Call> {
  const methods = Object.entries(Object.getOwnPropertyDescriptors(prototype)).filter(
    ([method, { value }]) => typeof value === 'function' && method !== 'constructor',
  );
  return Object.fromEntries(
    methods.map(([method, { value }]) => [
      `${name}.${method}`,
      (...args) => (value as Call).apply(self, args),
    ]),
  );
}

/** Yields copies of a value in which one part, at any depth, is replaced by junk, or which have an extra field. */
function* spoiled(value: unknown, name: string, depthMax = Infinity): Generator {
  yield* JUNK;
  // All calls check a genesis by rebuilding it, so one call is enough for its many inner parts.
  const depth = value === genesis && name !== 'verifyEvidence' ? 1 : depthMax;
  if (depth === 0) return;
  if (value instanceof AbortSignal || value instanceof Uint8Array) return;
  if (typeof value !== 'object' || value === null) return;
  if (!Array.isArray(value)) yield { ...value, more: 5 };
  for (const [part, field] of Object.entries(value))
    for (const junk of spoiled(field, name, depth - 1)) {
      const copy = Array.isArray(value) ? [...(value as unknown[])] : { ...value };
      (copy as Record<string, unknown>)[part] = junk;
      yield copy;
    }
}

async function failureOf(call: () => unknown): Promise<unknown> {
  try {
    const result = call();
    if (result instanceof Promise) await result;
    else if (typeof result === 'object' && result !== null && 'next' in result)
      await (result as AsyncIterator<unknown>).next();
    return null;
  } catch (error) {
    return error;
  }
}

const isOurs = (error: unknown): boolean =>
  error === null ||
  error instanceof library.TangaroaError ||
  error instanceof library.KeyFileError ||
  error instanceof library.DiskError ||
  error instanceof library.BackupError;

test('the list below has every exported function, class and method', () => {
  expect(Object.keys(RIGHT).sort()).toEqual(Object.keys(CALLS).sort());
});

test.each(Object.keys(RIGHT))('%s', async (name) => {
  const call = CALLS[name] as Call;
  const args = RIGHT[name] as readonly unknown[];
  const right = await failureOf(() => call(...args));
  expect((right as library.TangaroaError | null)?.code).not.toBe('invalid-argument');
  const tooMany = await failureOf(() => call(...args, undefined, undefined, undefined, 5));
  if (FOR_MAP.includes(name)) expect(tooMany).toBeNull();
  else expect(tooMany).toMatchObject({ code: 'invalid-argument' });
  const strange: string[] = [];
  for (const at of args.keys())
    for (const junk of spoiled(args[at], name)) {
      const error = await failureOf(() => call(...args.with(at, junk)));
      if (!isOurs(error)) strange.push(`argument ${at + 1}: ${String(error)}`);
    }
  expect([...new Set(strange)]).toEqual([]);
});

test.each<[string, () => unknown]>([
  [
    '32 bytes, the secretKey of a key file, not a Uint8Array of length 3',
    () => open({ genesis, secretKey: new Uint8Array(3) }),
  ],
  [
    'store must be a string or an object with genesis, secretKey, not the number 5',
    () => library.startNode({ store: 5 } as never),
  ],
  ['check the path', () => library.readCluster('no-such-directory')],
])('the error names the mistake: %s', async (message, call) => {
  expect(String(await failureOf(call))).toContain(message);
});

test('a state machine must be an object with a name and its own apply, and not a function that makes one', async () => {
  const makeBank = (): object => ({ name: 'bank-1', apply: () => 'ok' });
  class Bank {
    static apply(): string {
      return 'ok';
    }
  }
  const start = (machine: unknown): Promise<unknown> =>
    failureOf(() => library.startNode({ store: 'no-such-directory', machine } as never));
  expect(await start(makeBank)).toMatchObject({
    code: 'invalid-argument',
    message: expect.stringContaining('call its factory function') as string,
  });
  for (const machine of [makeBank(), Bank])
    expect(await start(machine)).toMatchObject({ name: 'DiskError' });
});
