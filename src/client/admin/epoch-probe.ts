import type { KeyValueCommand } from '../../key-value/command.ts';

/**
 * A dummy command that an administrator's client sends through the log to learn the newest epoch, in which the voters
 * sign their replies. The result does not matter, so a state machine may reject the command.
 */
export const EPOCH_PROBE_COMMAND: Extract<KeyValueCommand, { readonly type: 'get' }> = {
  type: 'get',
  key: Uint8Array.of(0),
};
