import { expect, test } from 'vitest';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { requestOf } from '../../../scripts/lib/fixtures/crypto.ts';
import { cluster, HostFixture, second } from '../harness.ts';

test("S4: a voter's whole share is forwarded free of charge, however many standbys there are", async () => {
  const { members, parameters } = cluster.configuration;
  const standbys = Array.from({ length: 60 }, (_, at) => `standby-${at}` as NodeId);
  const rig = new HostFixture(undefined, undefined, undefined, {
    ...cluster.configuration,
    standbys,
    members: [...members, ...standbys.map((id) => ({ ...members[0]!, id }))],
    parameters: { ...parameters, capacityBytes: 4 * 17_000_000 },
  });
  const status = rig.core.status();
  rig.core.status = () => ({ ...status, role: 'leader' });
  rig.core.wanted = () => false;
  const requests = [requestOf(cluster, {}, [new Uint8Array(1_000_000)])];
  const forward = cluster.signer(second).signBody({ kind: 'forward', body: { requests } });
  for (let count = 0; count < 16; count++) rig.receiveFrom(second, forward);
  await rig.run();
  expect([rig.host.status().counters.unwanted, rig.host.charge('peer', second, 0)]).toEqual([
    16, 0,
  ]);
});
