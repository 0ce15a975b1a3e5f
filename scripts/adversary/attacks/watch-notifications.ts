/** Attacks on clients that watch keys (C9): false change notifications, and withheld ones. */
import type { ReadReply } from '../../../src/consensus/model/message.ts';
import { decodeWatchNotification, encodeWatchNotification } from '../../../src/wire/watch-query.ts';
import type { Traitor, TangaroaAttackDescriptor } from '../traitor.ts';

/** The indexes of all queries in a subscription. Simulated subscriptions have at most eight queries. */
const ALL: readonly number[] = Array.from({ length: 8 }, (_, index) => index);
const FALSE_PER_TRUE = 20;
const EVERY_MS = 50;

function isNotification({ result }: ReadReply): boolean {
  return decodeWatchNotification(result).ok;
}

function falseNotification(me: Traitor, { signed }: ReadReply): ReadReply {
  const result = encodeWatchNotification(ALL);
  const resultDigest = me.coordinator.context.digest(result);
  return {
    kind: 'read-reply',
    signed: me.signer.sign({ ...signed.statement, resultDigest }),
    result,
  };
}

export const WATCH_NOTIFICATION_ATTACKS: readonly TangaroaAttackDescriptor[] = [
  {
    name: 'wake',
    tries: 'floods clients with false watch notifications (C9)',
    make: (me) => ({
      onReply: (message, client) => {
        if (message.kind !== 'read-reply' || !isNotification(message)) return [message];
        me.log(`wakes ${client.slice(0, 8)} for nothing`);
        for (let time = 1; time <= FALSE_PER_TRUE; time++)
          me.delay(time * EVERY_MS, () => me.reply(client, falseNotification(me, message)));
        return [falseNotification(me, message)];
      },
    }),
  },
  {
    name: 'let-sleep',
    tries: 'withholds all watch notifications (C9)',
    make: (me) => ({
      onReply: (message, client) => {
        if (message.kind !== 'read-reply' || !isNotification(message)) return [message];
        me.log(`lets ${client.slice(0, 8)} sleep`);
        return [];
      },
    }),
  },
];
