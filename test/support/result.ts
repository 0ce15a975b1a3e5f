import type { Result } from '../../src/base/result.ts';

/** For tables that hold both valid and invalid inputs. */
export function valueOrReason<T extends object>(result: Result<T>): T | string {
  return result.ok ? result.value : result.reason;
}
