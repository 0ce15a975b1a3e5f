/** Warns of a change whose steps nobody reads, because `await` alone succeeds and sends nothing. */
import type { ClientDeps } from '../ports.ts';

/** Long enough for a program that passes the steps on before it loops. */
const LOOP_WAIT_MS = 1_000;

/**
 * The timer outlives the client, so that a script that ends at once is warned, too. The steps must not get a method
 * `then` instead: it would also run when an async function returns them to its caller.
 */
export function warnIfUnread<Step>(
  call: string,
  steps: AsyncGenerator<Step, void>,
  { clock, warn }: Pick<ClientDeps, 'clock' | 'warn'>,
): AsyncGenerator<Step, void> {
  if (warn === undefined) return steps;
  const stop = clock.every(LOOP_WAIT_MS, () => {
    stop();
    warn(
      'TANGAROA_NO_LOOP',
      `${call}() has done nothing yet, because no loop reads its steps. Write: for await (const step of client.${call}(…))`,
    );
  });
  const stopping =
    <A extends unknown[], R>(method: (...args: A) => R) =>
    (...args: A): R => {
      stop();
      return method(...args);
    };
  return Object.assign(steps, {
    next: stopping(steps.next.bind(steps)),
    return: stopping(steps.return.bind(steps)),
    throw: stopping(steps.throw.bind(steps)),
  });
}
