import { onTestFinished } from 'vitest';
import { limits } from '../../src/base/limits.ts';

/** Lowers a limit until the test ends, so that small inputs cross it. */
export function lowerLimit(name: keyof typeof limits, value: number): void {
  const usual = limits[name];
  Object.assign(limits, { [name]: value });
  onTestFinished(() => void Object.assign(limits, { [name]: usual }));
}
