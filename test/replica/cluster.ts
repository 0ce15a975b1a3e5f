import { makeTestCluster } from '../../scripts/lib/fixtures/crypto.ts';

export const cluster = makeTestCluster();
