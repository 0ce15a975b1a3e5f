/** Lies that no quorum checks: what one node says about itself, about a request, and about a client's sessions. */
import { fromUtf8, utf8 } from '../../../src/base/bytes.ts';
import { toJsonFields } from '../../../src/base/json.ts';
import {
  REFUSAL_REASONS,
  type NodeToClientMessage,
  type ReadReply,
  type Refusal,
  type RefusalCode,
} from '../../../src/consensus/model/message.ts';
import {
  decodeBuiltInQueryResult,
  encodeBuiltInQueryResult,
} from '../../../src/machine/built-in-query.ts';
import { encodeError } from '../../../src/machine/error-result.ts';
import { decodeReportedFields } from '../../../src/wire/reported-fields.ts';
import { REPORT } from '../../../src/wire/report.ts';
import type { TangaroaAttackDescriptor, Traitor } from '../traitor.ts';
import { falseReplyStatement, signReply } from './false-replies.ts';

type JsonFields = Readonly<Record<string, unknown>>;

const U64_MAX = 2n ** 64n - 1n;
/** Words that mean something in some field of a report. */
const WORDS = [
  '',
  'leader',
  'follower',
  'repairing',
  'stopping',
  'stopped',
  'state',
  '0.1.0',
  'ab'.repeat(32),
];

function withResult(me: Traitor, reply: ReadReply, result: Uint8Array): ReadReply {
  const resultDigest = me.coordinator.context.digest(result);
  return { ...reply, signed: me.signer.sign({ ...reply.signed.statement, resultDigest }), result };
}

/** Changes the message if it is a status report, and signs it again. */
export function editStatus(
  me: Traitor,
  message: NodeToClientMessage,
  edit: (report: JsonFields) => unknown,
): NodeToClientMessage {
  if (message.kind !== 'read-reply' || decodeReportedFields(message.result) === null)
    return message;
  const report = toJsonFields(JSON.parse(fromUtf8(message.result) ?? ''));
  return withResult(me, message, utf8(JSON.stringify(edit(report))));
}

/** Makes up a value for a part of `REPORT`. A field that a release adds is therefore forged, too. */
function invent(me: Traitor, shape: unknown): unknown {
  const { random, coordinator } = me;
  if (Array.isArray(shape)) {
    const [item, orValue] = shape as readonly unknown[];
    if (item === null) return random.pick([null, invent(me, orValue)]);
    return Array.from({ length: random.below(8) }, () => invent(me, item));
  }
  switch (shape) {
    case 'flag':
      return random.chance(1, 2);
    case 'node':
      return random.pick([me.id, 'nobody', ...coordinator.members]);
    case 'number':
    case 'time':
    case 'position':
      return random.pick([0, 1, me.status.term + 1, 2 ** 40, Number.MAX_SAFE_INTEGER]);
    default:
      if (typeof shape === 'string') return random.pick(WORDS);
      return mapFields(shape, (_, inner) => invent(me, inner));
  }
}

function mapFields(shape: unknown, valueOf: (name: string, shape: unknown) => unknown): JsonFields {
  return Object.fromEntries(
    Object.entries(toJsonFields(shape)).map(([field, inner]) => {
      const name = field.replace('?', '');
      return [name, valueOf(name, inner)];
    }),
  );
}

/** Omits or makes up one in `oneIn` fields. */
function forgeFields(me: Traitor, shape: unknown, truth: JsonFields, oneIn: number): JsonFields {
  return mapFields(shape, (name, inner) => {
    const value = truth[name];
    if (me.random.chance(1, oneIn)) return me.random.chance(1, 3) ? undefined : invent(me, inner);
    const hasFields = value !== undefined && typeof inner === 'object' && !Array.isArray(inner);
    return hasFields ? forgeFields(me, inner, toJsonFields(value), oneIn) : value;
  });
}

const falseStatus: TangaroaAttackDescriptor = {
  name: 'false-status',
  tries: 'omits or makes up any field of its status report (C2, C4)',
  needsNoVote: true,
  make: (me) => {
    const oneIn = me.random.pick([1, 2, 8]);
    return {
      onReply: (message, client) => [
        editStatus(me, message, (report) => {
          me.log(`forges its status for ${client.slice(0, 8)}`);
          return forgeFields(me, REPORT, report, oneIn);
        }),
      ],
    };
  },
};

function falseNumber({ random }: Traitor, truth: bigint): bigint {
  return random.pick([0n, truth, truth / 2n, truth + 1n, truth + 2n ** 40n, U64_MAX]) & U64_MAX;
}

function forgeRefusal(me: Traitor, about: bigint): Refusal {
  const code = me.random.pick(Object.keys(REFUSAL_REASONS) as RefusalCode[]);
  const first = me.random.chance(3, 4) ? about : falseNumber(me, about);
  const detail = me.random.pick(['', '\u001B[2J', ...Object.values(REFUSAL_REASONS)]);
  me.log(`refuses ${first} as ${code}`);
  return me.signer.signRefusal({ code, first, detail });
}

const falseRefusals: TangaroaAttackDescriptor = {
  name: 'false-refusals',
  tries: 'refuses requests that it then orders, and reads, with any code, number and text (C3)',
  make: (me) => ({
    onReceive: (message) => {
      if (message.kind !== 'client-request' || me.random.chance(1, 2)) return [message];
      const { client, first } = message.request.statement;
      me.reply(client, forgeRefusal(me, first));
      return [message];
    },
    onReply: (message) => {
      if (message.kind === 'refusal') return [forgeRefusal(me, message.body.first)];
      if (message.kind !== 'read-reply' || me.random.chance(7, 8)) return [message];
      return [forgeRefusal(me, BigInt(`0x${message.signed.statement.nonce.slice(0, 16)}`))];
    },
  }),
};

const falseSessions: TangaroaAttackDescriptor = {
  name: 'false-sessions',
  tries: 'reports false sequence numbers of a session, and calls valid requests void (C2, C6)',
  make: (me) => ({
    onReply: (message, client) => {
      if (message.kind !== 'read-reply') return [message];
      const decoded = decodeBuiltInQueryResult(message.result);
      if (!decoded.ok || decoded.value.type !== 'session') return [message];
      const acknowledged = falseNumber(me, decoded.value.acknowledged);
      const executed = falseNumber(me, decoded.value.executed);
      me.log(`reports that ${client.slice(0, 8)} has used the numbers up to ${executed}`);
      return [
        withResult(
          me,
          message,
          encodeBuiltInQueryResult({ type: 'session', acknowledged, executed }),
        ),
      ];
    },
    onReceive: (message) => {
      if (message.kind !== 'client-request' || me.random.chance(3, 4)) return [message];
      const { request } = message;
      const code = me.random.pick(['superseded', 'too-old', 'sequence-reused'] as const);
      const statement = falseReplyStatement(me.coordinator.epoch, request, 0);
      me.log(`calls request ${statement.first} ${code}`);
      me.reply(
        statement.client,
        signReply(
          me,
          statement,
          request.commands.map(() => encodeError(code)),
        ),
      );
      return [message];
    },
  }),
};

export const FALSE_REPORT_ATTACKS: readonly TangaroaAttackDescriptor[] = [
  falseStatus,
  falseRefusals,
  falseSessions,
];
