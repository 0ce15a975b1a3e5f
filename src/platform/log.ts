/** Log lines for operators: JSON by pino, by default to standard error. */
import process from 'node:process';
import { destination, pino } from 'pino';
import { escapeControls } from '../base/text.ts';
import type { CoreLogLevel } from '../consensus/core.ts';
import type { Logger } from '../replica/ports.ts';
import { setNonBlocking } from './internals.ts';

const STANDARD_ERROR = 2;

/** Lines that cannot be written yet are buffered. Those beyond the limit are dropped and counted. */
const BUFFER_BYTES_MAX = 1_048_576;
const RETRY_MS = 50;

/**
 * Makes standard error non-blocking again, if it is a pipe or socket. All processes that inherited it share this flag,
 * and Node.js resets it when one of them exits.
 */
function unblockStandardError(): void {
  if (process.platform !== 'win32' && !process.stderr.isTTY) setNonBlocking(process.stderr);
}

/**
 * Creates a log whose lines all have a stable `code` and a time (ISO 8601).
 *
 * Lines are written synchronously, so that the last one before a crash is not lost. A line that cannot be written is
 * kept and tried again. A terminal, and any `fd` but standard error, must be non-blocking, or a slow reader could stop the node.
 */
export function createJsonLog(
  options: { readonly level: CoreLogLevel | 'silent' },
  fd: number = STANDARD_ERROR,
): Logger {
  const unblock = fd === STANDARD_ERROR ? unblockStandardError : () => undefined;
  const lines = destination({
    fd,
    sync: true,
    maxLength: BUFFER_BYTES_MAX,
    retryEAGAIN: () => false,
  });
  const logger = pino(
    {
      level: options.level,
      base: null,
      messageKey: 'text',
      timestamp: () => `,"time":"${new Date().toISOString()}"`,
      hooks: {
        streamWrite: (line) => {
          unblock();
          // Escape the control characters that JSON leaves as they are, because lines may quote text from peers and
          // clients.
          return escapeControls(line);
        },
      },
      formatters: { level: (label) => ({ level: label }) },
    },
    lines,
  );
  let retry: NodeJS.Timeout | null = null;
  let lost = 0;
  // Retry after a write error. Pino's own listener gives up when a pipe closes, but a named pipe may get another
  // reader.
  lines.removeAllListeners('error').on('error', () => {
    retry ??= setTimeout(() => {
      retry = null;
      unblock();
      lines.write('');
    }, RETRY_MS);
  });
  lines.on('drop', () => lost++);
  lines.on('drain', () => {
    if (lost === 0) return;
    const reported = lost;
    const text = `${reported} lines of this log were lost: no program read it, or its disk was full`;
    logger.warn({ code: 'log-lost' }, text);
    // If this warning was dropped too, keep the count for the next warning.
    lost = lost === reported ? 0 : reported;
  });
  return (level, code, text, detail) => logger[level]({ ...detail, code }, text);
}
