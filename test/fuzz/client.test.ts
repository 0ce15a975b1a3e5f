/** Tests the fuzzer's target for the client: its seed input misleads, and its oracle finds false answers and outcomes. */
import { expect, test } from 'vitest';
import { decodeSteps, encodeSteps } from '../../scripts/fuzz/steps.ts';
import { checkCall, clientTarget } from '../../scripts/fuzz/targets/client.ts';
import { utf8 } from '../../src/base/bytes.ts';
import { TangaroaError, type ErrorOutcome } from '../../src/client/errors.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';

test('C3, C12: every call ends truthfully if any four consecutive frames are lost', async () => {
  const [seed] = await clientTarget.seeds();
  expect(await clientTarget.run(seed!)).toBe('true true true true true true, 0 links closed');
  const steps = decodeSteps(seed!);
  const verdicts = new Set<string>();
  for (const at of steps.keys())
    verdicts.add(await clientTarget.run(encodeSteps(steps.toSpliced(at, 4))));
  expect(verdicts.size).toBeGreaterThan(3);
});

test('negative control: the oracle finds a false answer, and a false outcome', () => {
  expect(() => checkCall({ name: 'get' }, 'sand', 'gold', [])).toThrow('a false answer');
  const sent = [{ node: 'n1' as NodeId, frame: utf8('a request with the value gold') }];
  const put = (writes: string, outcome: ErrorOutcome) => () => {
    const error = new TangaroaError('timeout', 'no answer', { outcome, retryable: true });
    checkCall({ name: 'put', writes }, error, 'revision 1', sent);
  };
  expect(put('gold', 'not-applied')).toThrow('a false outcome');
  expect(put('gold', 'unknown')).not.toThrow();
  expect(put('sand', 'not-applied')).not.toThrow();
});
