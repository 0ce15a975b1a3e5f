import { expect, test } from 'vitest';
import type { NodeUnderDiagnosis } from '../../src/cli/doctor/files.ts';
import { judgeLogTime } from '../../src/cli/doctor/peers.ts';
import { CONFIGURATION, NODES } from '../health/reports.ts';

test.each([
  ['one peer', 'tangaroa', ['node2'], 0],
  ['f+1 peers', 'tangaroa', ['node2', 'node3'], 1],
  ['the node itself', 'tangaroa', ['node1'], 1],
  ['one peer', 'raft', ['node2'], 1],
])(
  "N1: doctor's warnings if the log's time is ahead at %s, in %s",
  (_, protocol, ahead, warnings) => {
    const node = {
      self: 'node1',
      known: { configuration: CONFIGURATION },
      genesis: { document: { protocol } },
    };
    const dialed = NODES.map((id) => ({ id, logTimeMs: ahead.includes(id) ? 2 * Date.now() : 1 }));
    expect(judgeLogTime(node as NodeUnderDiagnosis, dialed)).toHaveLength(warnings);
  },
);
