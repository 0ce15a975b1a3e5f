/** Draws the parameters of calm seeds from their whole accepted range. Bounds are likelier than other values. */
import { limits } from '../../../../src/base/limits.ts';
import type { Random } from '../../../../src/base/random.ts';
import { configurationChangeProblem } from '../../../../src/consensus/model/change.ts';
import {
  DEFAULT_PARAMETERS,
  type ProtocolParameters,
} from '../../../../src/consensus/model/configuration.ts';
import { checkConfiguration } from '../../../../src/wire/configuration-check.ts';
import type { ConfigurationChanger } from '../changes/next-change.ts';
import { logUniform, randomSize } from '../../../lib/protocol/random-sizes.ts';

export { logUniform, randomSize };

const HOUR_MS = 3_600_000;

/** Half of the values are within a factor of four of `usual`, so that most runs see many timeouts pass. */
function drawBetween(random: Random, low: number, high: number, usual: number): number {
  const near = Math.min(high, Math.max(low, logUniform(random, usual / 4, usual * 4)));
  return random.pick([low, low, near, near, near, near, logUniform(random, low, high), high]);
}

export function randomParameters(random: Random, voters: number): ProtocolParameters {
  const usual = DEFAULT_PARAMETERS;
  const heartbeatMs = drawBetween(random, 1, HOUR_MS / 2, usual.heartbeatIntervalMs);
  const timeoutMs = (): number => drawBetween(random, 2 * heartbeatMs, HOUR_MS, 8 * heartbeatMs);
  return {
    heartbeatIntervalMs: heartbeatMs,
    electionTimeoutMs: timeoutMs(),
    requestTimeoutMs: timeoutMs(),
    clockDriftMs: drawBetween(random, 1, 24 * HOUR_MS, usual.clockDriftMs),
    capacityBytes: drawBetween(
      random,
      voters * limits.requestBytesMax,
      2 ** 40,
      usual.capacityBytes,
    ),
  };
}

/** G3: moves one parameter towards a newly drawn value, as far as one change may. */
export const changeRandomParameter: ConfigurationChanger = (present, { random }) => {
  const name = random.pick(Object.keys(present.parameters) as (keyof ProtocolParameters)[]);
  const before = present.parameters[name];
  const drawn = randomParameters(random, present.voters.length)[name];
  const value = Math.min(before * 4, Math.max(Math.ceil(before / 4), drawn));
  const next = { ...present, parameters: { ...present.parameters, [name]: value } };
  const problem = checkConfiguration(next) ?? configurationChangeProblem(present, next);
  return problem === null ? { parameters: next.parameters } : null;
};

/** Scales the time of a node's work. A cluster with shorter times than the default ones needs faster machines. */
export function timeScale(parameters: ProtocolParameters): number {
  const times = ['heartbeatIntervalMs', 'electionTimeoutMs', 'requestTimeoutMs'] as const;
  return Math.min(1, ...times.map((name) => parameters[name] / DEFAULT_PARAMETERS[name]));
}

/** The longest delay of a frame or a sync that is still short, compared with every time among the parameters. */
export function goodDelayMs({ heartbeatIntervalMs, clockDriftMs }: ProtocolParameters): number {
  return Math.min(3, Math.floor(Math.min(heartbeatIntervalMs, clockDriftMs) / 32));
}
