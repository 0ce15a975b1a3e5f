/**
 * W14: tests etcd clients with the certificates of a company, and what the log says about refused ones.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import {
  issueCertFromNodeCa,
  issueCertFromRootCa,
} from '../../../src/network/certificates/authority.ts';
import { generateTlsKeyPair } from '../../../src/network/certificates/x509.ts';
import { CompanyAuthority } from '../../network/company-certificates.ts';
import { openOverTls } from './over-tls.ts';

const CLIENTS = [{ name: 'app', role: 'writer' }];
const DENIED = { code: 7 };

async function open(company: CompanyAuthority, node: string | null = 'node/n2') {
  const files = { root: await company.root(), node: await company.holder(node) };
  const opened = await openOverTls(CLIENTS, new Map(), files);
  const close = async (): Promise<void> => {
    await opened.stage[Symbol.asyncDispose]();
    await opened.certificates[Symbol.asyncDispose]();
  };
  return { ...opened, [Symbol.asyncDispose]: close };
}

test.each(['Vault', 'cfssl', 'cert-manager'] as const)(
  'W14: %s certifies clients, but the authority of a node below it does not',
  async (name) => {
    const company = new CompanyAuthority(name);
    await using server = await open(company);
    expect(await (await server.as('client/app', company)).put('a', '1')).toHaveProperty('header');
    expect(server.log).toEqual([]);
    const { key, publicKey } = generateTlsKeyPair();
    const node = { kind: 'node', name: 'n4', hosts: ['127.0.0.1'], publicKey } as const;
    const authority = {
      certificate: await issueCertFromRootCa(node, server.certificates.root),
      key,
    };
    const forger = await server.as('', {
      holder: () => issueCertFromNodeCa('app', authority, 'client'),
    });
    expect(await forger.put('a', '2')).toMatchObject(DENIED);
    expect(server.log).toEqual([expect.stringContaining("comes from a node's authority")]);
  },
);

test.each([
  ['client/gone', 'names no client of this cluster'],
  ['node/n3', 'must have exactly one URI, spiffe://test/client/<name>'],
  ['other/client/app', 'must have exactly one URI'],
])('W14: the log says once why the certificate of %s is refused', async (owner, reason) => {
  const company = new CompanyAuthority('cfssl');
  await using server = await open(company);
  const program = await server.as(owner, company);
  for (const value of ['1', '2']) expect(await program.put('a', value)).toMatchObject(DENIED);
  expect(server.log).toEqual([expect.stringContaining(reason)]);
});

test('W14: the log says that the authority of a certificate is unknown', async () => {
  await using server = await open(new CompanyAuthority('cfssl'));
  const stranger = await server.as('client/app', new CompanyAuthority('cfssl'));
  await stranger.put('a', '1').catch(() => undefined);
  await expect
    .poll(() => server.stage.logged.join())
    .toMatch(/its certificate cannot be verified \(\w+\)/u);
});

test('W14: a node without a URI says so at its start, and accepts no trust domain', async () => {
  const company = new CompanyAuthority('cfssl');
  await using server = await open(company, null);
  expect(server.log).toEqual([
    expect.stringMatching(/^etcd-no-trust-domain: .*URI spiffe:.*\/node\/n2/u),
  ]);
  expect(await (await server.as('client/app', company)).put('a', '1')).toMatchObject(DENIED);
});
