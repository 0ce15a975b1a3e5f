/** A flag is read as it was meant, or refused. */
import { expect, test } from 'vitest';
import { collectClients } from '../../src/cli/input/clients.ts';
import { buildCliParser } from '../../src/cli/program.ts';
import { fakeEnvironment, run } from './fake-world.ts';

test.each([
  ['acme:writer:acme/,reader', 'acme=writer:acme/,reader'],
  ['ops:signer,reader,b:admin', 'ops=signer,reader b=admin'],
  ['a:reader,writer:a/,b:compactor,writer:b/', 'a=reader,writer:a/ b=compactor,writer:b/'],
  ['ops:signer,reader:reader,writer:writer', 'ops=signer reader=reader writer=writer'],
  ['ops:admin,app:writer', 'ops=admin app=writer'],
])('--client %s', (text, meant) => {
  expect(
    collectClients(text)
      .map(({ name, role }) => `${name}=${role}`)
      .join(' '),
  ).toBe(meant);
});

test.each([
  ['init d --client a:writer:a/,raeder', "'raeder' is ambiguous: it may be a client"],
  ['init d --client a:writer:a/,reader:admin', "'reader:admin' is ambiguous: it may be a client"],
  ['init d --client a:writer:a/,signer', 'must begin the role'],
  ['init d --client a:writer,reader', 'is not reader, writer or admin'],
  ['init d --client ops:signer --client writer:a/', 'is not name:role'],
  ['init d --client reader', "'reader' is a role"],
  ['init d --client ops:admin,app', "'app' has no role"],
  ['init d --client ', 'is a variable unset?'],
  ['init d --limit a/=1,5GiB', 'A size has no comma'],
  ['init d --limit 1,024MiB', 'A size has no comma'],
  ['init d --limit =1GiB', 'The prefix is empty'],
  ['init d --capacity 2GiB', 'from 1B to 1GiB'],
  ['init --encrypted no', 'takes no value here'],
  ['join d --client a:reader', 'This is only a name'],
  ['join d --client a --client b', 'takes one value'],
  ['join d --client a --address a.example:1', 'cannot be used with'],
  ['client add a --role reader --role writer:a/', 'takes one value'],
  ['export --prefix ', '--prefix is empty'],
  ['export --backup kv --from ', '--from is empty'],
  ['scan --to ', '--to is empty'],
  ['put a b --cluster ', '--cluster is empty'],
  ['put a b --key ', '--key is empty'],
  ['client remove a --output ', '--output is empty'],
  ['init d --election-timeout 800', 'Write 800ms or 800s'],
  ['restore kv --to d --clock-drift 61', 'has no unit'],
  ['change set --heartbeat 100', 'has no unit'],
  ['member add n5.json --standby --dead-after 5000', 'has no unit'],
  ['export --prefix a/ --prefix b/', 'takes one value'],
  ['change set --sealed  --administrators 2', 'is a variable unset?'],
])('%s is refused', async (line, reason) => {
  const { code, err } = await run(line.split(' '));
  expect([code, err]).toEqual([2, expect.stringContaining(reason)]);
});

test('sizes take units', async () => {
  const { world } = fakeEnvironment({});
  const program = await buildCliParser(world, '1.2.3', 'restore');
  const line = ['restore', 'missing', '--to', 'new', '--capacity', '64MiB'];
  await expect(program.parseAsync(line, { from: 'user' })).rejects.toThrow('missing');
  expect(program.commands[0]?.opts()).toMatchObject({
    capacity: 64 * 2 ** 20,
  });
});
