/** Reports an unexpected exception that was contained: it has failed one query or call, and the process continues. */
import { errorStack, errorText } from './text.ts';

export type BugLogger = (
  level: 'error',
  code: 'bug',
  text: string,
  detail: { readonly stack: string | undefined },
) => void;

type BugObserver = (bug: Error) => void;

const observers = new Set<BugObserver>();

/** `what` names the work that has failed, such as `a query`. */
export function reportBug(log: BugLogger | undefined, what: string, error: unknown): void {
  const text = `a bug made ${what} fail: ${errorText(error)}`;
  log?.('error', 'bug', text, { stack: errorStack(error) });
  for (const observer of observers) observer(new Error(text, { cause: error }));
}

/**
 * Passes each bug of this thread to `observer`, until the returned function is called. Containment would otherwise hide
 * bugs from tests, most of which discard the log.
 */
export function observeBugs(observer: BugObserver): () => void {
  observers.add(observer);
  return () => void observers.delete(observer);
}
