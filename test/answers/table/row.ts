/**
 * What the receiver of each kind of statement compares. All signers of an exchange change one field and sign again, or
 * the exchange changes by one of the `Variation`s. The receiver must then behave as if the messages were lost, unless
 * the change is `free`. A free change must have an effect, so that no reason outlives its cause.
 */
import type { StatementOf } from '../../../src/consensus/model/statement.ts';
import type { ExchangeOptions } from '../exchange.ts';
import type { HandshakeOptions } from '../handshake.ts';
import type { Kind, Message } from '../messages.ts';
import * as story from '../stories.ts';
import type { Variation } from '../trial.ts';

type RowExchange = ExchangeOptions | HandshakeOptions;

export interface Row<Field extends string = string> {
  readonly exchanges: Readonly<Record<string, RowExchange>>;
  readonly checked: readonly Field[];
  /** The reason for each change that the receiver accepts. */
  readonly free: Readonly<Partial<Record<Field | Variation, string>>>;
}

type FieldOf<K extends Kind> = Exclude<keyof StatementOf<K>, 'kind'> & string;

export type Table = { readonly [K in Kind]: readonly Row<FieldOf<K>>[] };

export const ofKind =
  (kind: Kind) =>
  ({ statement }: Message): boolean =>
    statement.kind === kind;

/** Excludes heartbeats, and the empty answer to a reply mode. */
export const hasContent = ({ body }: Message): boolean => body.length > 8;

export const SELF_AUTHENTICATING = 'the content is self-authenticating, so any sender may relay it';
export const VOUCHED = 'it is what the signers report, and one of f+1 is honest';

export function gatewayExchanges(to: string): Row['exchanges'] {
  const exchanges = story.ETCD_QUERIES.map((query): [string, RowExchange] => [
    `the gateway's query ${query.type}`,
    {
      story: story.gatewayAsks(query),
      to,
      query: [`etcd ${query.type}`],
    },
  ]);
  return Object.fromEntries(exchanges);
}
