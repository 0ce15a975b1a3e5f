import { describe, expect, test } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import { portableDigest } from '../../src/crypto/digest.ts';
import { createWireContext } from '../../src/wire/context.ts';
import { decodeEntryContent } from '../../src/wire/payload.ts';
import { formatGenesis, makeGenesis, parseGenesis } from '../../src/wire/genesis.ts';
import { document, repeatedByteHex } from './genesis-document.ts';

/** The document after somebody has edited it. */
function edited(change: (json: Json) => unknown): string {
  const json = JSON.parse(formatGenesis(document)) as Json;
  change(json);
  return JSON.stringify(json);
}

type Json = Record<string, unknown>;

function reasonOf(text: string): string {
  const result = parseGenesis(text, portableDigest);
  return result.ok ? 'accepted' : result.reason;
}

const genesis = makeGenesis(document, portableDigest);

describe('the document as JSON', () => {
  test('a printed document is read as the same one', () => {
    const text = formatGenesis(genesis.document);
    expect(text.endsWith('}\n')).toBe(true);
    expect(parseGenesis(text, portableDigest)).toEqual({ ok: true, genesis });
    // Editors on other systems save it like this.
    const marked = `\ufeff${text.replaceAll('\n', '\r\n')}`;
    expect(parseGenesis(marked, portableDigest)).toEqual({ ok: true, genesis });
  });

  test('the document of a Raft cluster says so in its first line', () => {
    const raft = makeGenesis({ ...document, protocol: 'raft' }, portableDigest);
    const text = formatGenesis(raft.document);
    expect(text.split('\n')[1]).toBe('  "protocol": "raft",');
    expect(parseGenesis(text, portableDigest)).toEqual({ ok: true, genesis: raft });
  });

  test('a cluster of the etcd service keeps the format version of the release that created it', () => {
    const of = (edition?: number) =>
      makeGenesis({ ...document, service: 'etcd', edition }, portableDigest);
    expect(of().clusterId).toBe(of(1).clusterId);
    expect(of().clusterId).not.toBe(of(2).clusterId);
    for (const one of [of(1), of(2)])
      expect(parseGenesis(formatGenesis(one.document), portableDigest)).toEqual({
        ok: true,
        genesis: one,
      });
  });

  test('X4: a cluster of the key-value service keeps its format version, too', () => {
    const of = (edition?: number) => makeGenesis({ ...document, edition }, portableDigest);
    expect(of(1)).toEqual(genesis);
    expect(of(2).clusterId).not.toBe(genesis.clusterId);
    const text = formatGenesis(of(2).document);
    expect(parseGenesis(text, portableDigest)).toEqual({ ok: true, genesis: of(2) });
    // The genesis entry is also read from a log.
    const { header, payload } = of(2).entry;
    const content = decodeEntryContent(
      header.kind,
      payload,
      createWireContext(of(2), portableDigest),
    );
    expect(content).toMatchObject({ kind: 'configuration', reason: { type: 'genesis' } });
  });

  test('addresses keep their spelling, and so the cluster keeps its id', () => {
    const addresses = ['Node-1.Example:4701', '0.0.0.0:4702', '[FE80::1]:4703', 'localhost:4704'];
    const parameters = { heartbeatIntervalMs: 100, electionTimeoutMs: 1_000 };
    const others = { requestTimeoutMs: 1_000, clockDriftMs: 1_000, capacityBytes: 8_388_608 };
    const text = edited((json) => {
      (json['voters'] as object[]).forEach((voter, at) =>
        Object.assign(voter, { address: addresses[at] }),
      );
      Object.assign(json['parameters'] as object, { ...parameters, ...others });
    });
    const result = parseGenesis(text, portableDigest);
    expect(result).toMatchObject({
      ok: true,
      genesis: {
        clusterId: 'afc8ef9cf7531249cc1e0e1302eebc81a156b6a229e0632a4fd01ad2cd8db87f',
        document: { voters: addresses.map((address) => ({ address })) },
      },
    });
  });

  /** A field, its wrong value (undefined: it is missing), and the reason. */
  const faults: readonly (readonly [string, unknown, string])[] = [
    ['nonce', undefined, 'must be 64 lowercase hexadecimal digits, not undefined'],
    ['nonce', repeatedByteHex(0xab).toUpperCase(), 'must be 64 lowercase hexadecimal digits'],
    [
      'extra',
      1,
      'document has an unknown field "extra": the known fields are protocol, service, edition, ',
    ],
    ['protocol', 'paxos', 'document.protocol must be one of tangaroa, raft, not "paxos"'],
    ['edition', 6, 'document.edition: this release knows no edition 6 of the etcd service'],
    ['name', 'a b', 'document.name must be 1 to 32 letters, digits, dots, hyphens and underscores'],
    ['createdMs', '1', 'document.createdMs must be a time in milliseconds, not a string'],
    ['createdMs', -1, 'document.createdMs must be a time in milliseconds, not the number -1'],
    ['voters', {}, 'document.voters must be an array, not an object of type Object'],
    ['voters', [], 'voters: found 0, expected 1 to 64'],
    ['voters.0', 1, 'must be an object with id, publicKey, address, not the number 1'],
    [
      'voters.1.publicKey',
      'ab',
      'document.voters[1].publicKey must be 64 lowercase hexadecimal digits',
    ],
    ['voters.0.id', 'A', 'voters: "A" is not a node id'],
    ['voters.0.id', 'node-2', 'voters: unsorted, or an id is listed twice'],
    ['voters.0.address', 'localhost', 'voters: the address of node-1 is not host:port'],
    ['voters.0.address', 'a:65536', 'voters: the address of node-1 is not host:port'],
    ['voters.0.address', '127.0.0.1:4702', 'the address 127.0.0.1:4702 is listed twice'],
    [
      'clients.0.publicKey',
      repeatedByteHex(1),
      `voters, clients: the key ${repeatedByteHex(1)} is listed twice`,
    ],
    ['clients.0.name', 'writer', 'clients: unsorted, or a name is listed twice'],
    [
      'clients.0.role',
      'root',
      'document.clients[0].role must be reader, writer or admin, or a role',
    ],
    ['parameters.heartbeatIntervalMs', 0, '0 is not a whole number from 1 to 3600000'],
    // The minimum is two heartbeats.
    ['parameters.electionTimeoutMs', 199, '199 is not a whole number from 200 to 3600000'],
    // S4: each client's quota must hold the largest request.
    ['parameters.capacityBytes', 4 * limits.requestBytesMax - 1, 'whole number from 5242880 to'],
    ['parameters.clockDriftMs', 0.5, '0.5 is not a whole number from 1 to 86400000'],
  ];

  test.each(faults)('%s: %j is refused, and the reason names the field', (at, value, reason) => {
    const text = edited((json) => {
      const path = at.split('.');
      const field = path.pop() as string;
      const within = path.reduce((of, name) => of[name] as Json, json);
      within[field] = value;
      if (field === 'edition') json['service'] = 'etcd';
    });
    expect(reasonOf(text)).toContain(reason);
  });

  test('invalid JSON, or too much of it, is refused', () => {
    const twice = formatGenesis(document).replace('  "nonce"', '  "name": "quay",\n  "nonce"');
    expect(reasonOf(twice)).toBe('ambiguous: the field "name" appears twice (line 4)');
    expect(reasonOf('{')).toMatch(/^not JSON: /u);
    expect(reasonOf('null')).toMatch(/^document must be an object with protocol, /u);
    expect(reasonOf(' '.repeat(limits.genesisBytesMax + 1))).toBe('longer than 262144 bytes');
  });
});
