/** What the table needs from an exchange, whether of data frames or of a handshake. */
import { READ_NONCE_BYTES } from '../../src/consensus/model/signing.ts';
import { SUSPECT_REASONS, type Statement } from '../../src/consensus/model/statement.ts';
import { VOTERS } from './cluster.ts';

/** Changes for which a statement may lack a field. Every row tries them; the last one only where it asks something. */
export type Variation =
  | 'otherAsker'
  | 'otherAddressee'
  | 'replacedKey'
  | 'repetition'
  | 'damagedMessage'
  | 'damagedQuestion';

/** Returns how the receiver behaves with some messages, and how it behaves if they are lost. */
export type Comparison = () => Promise<readonly [actual: unknown, afterLoss: unknown]>;

export interface Trial {
  /** An honest statement of the exchange. */
  readonly statement: Statement;
  /** With unchanged messages. */
  readonly controls: readonly Comparison[];
  withField(field: string): readonly Comparison[];
  readonly variations: ReadonlyMap<Variation, readonly Comparison[]>;
}

const CHOICES: readonly (readonly string[])[] = [
  SUSPECT_REASONS,
  ['peer', 'client'],
  ['initiator', 'acceptor'],
  VOTERS,
];

export function flipped(bytes: Uint8Array, at: number): Uint8Array {
  return bytes.map((byte, i) => (i === at ? byte ^ 1 : byte));
}

/** Values near a field's value. In a position or rank, one part changes at a time. */
export function otherValues(value: unknown): readonly unknown[] {
  if (typeof value === 'boolean') return [!value];
  if (typeof value === 'number') return [value + 1, value > 0 ? value - 1 : 2];
  if (typeof value === 'bigint') return [value + 1n, value - 1n];
  if (typeof value === 'string') {
    const choices = CHOICES.find((each) => each.includes(value));
    if (choices !== undefined) return choices.filter((each) => each !== value);
    const flip = (digit: string): string => (digit === '0' ? '1' : '0');
    // The halves of a read's nonce have meanings of their own.
    const ends = value.length === 2 * READ_NONCE_BYTES ? [/^./u, /.$/u] : [/.$/u];
    return ends.map((end) => value.replace(end, flip));
  }
  return Object.entries(value as object).flatMap(([part, each]) =>
    otherValues(each).map((other) => ({ ...(value as object), [part]: other })),
  );
}
