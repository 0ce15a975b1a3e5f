import type { KeyValueCommand } from '../../key-value/command.ts';

/**
 * The command that an administrator's client orders to learn the newest epoch. Voters sign their replies in that epoch.
 * So the key and the result do not matter, and a state machine may reject the command.
 */
export const EPOCH_PROBE: Extract<KeyValueCommand, { readonly type: 'get' }> = {
  type: 'get',
  key: Uint8Array.of(0),
};
