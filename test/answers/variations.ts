/** The ways in which the table changes an exchange of data frames. */
import type { Statement } from '../../src/consensus/model/statement.ts';
import type { Epoch } from '../../src/consensus/model/ids.ts';
import {
  FOLLOWER,
  FORMER_CLIENT,
  isNode,
  OTHER_CLIENT,
  participant,
  STANDBY,
  VOTERS,
  WRITER,
} from './cluster.ts';
import type { Exchange } from './exchange.ts';
import { signedAgain, withBody, type Message } from './messages.ts';
import { flipped, otherValues, type Comparison, type Trial, type Variation } from './trial.ts';
import type { Hop } from './world.ts';

/** Frames that must have the same effect as `like`, by default as no frames. */
interface Attempt {
  readonly frames: readonly Hop[];
  readonly like?: readonly Hop[];
  readonly receiver?: string;
}

/** All signers change one field, and sign again. */
function withFieldChanged({ messages, cluster }: Exchange, field: string): Attempt[] {
  const valuesOf = ({ statement }: Message): readonly unknown[] =>
    otherValues(statement[field as keyof Statement]);
  return valuesOf(messages[0]!).map((_, at) => ({
    frames: messages.map((message) => {
      const statement = { ...message.statement, [field]: valuesOf(message)[at] };
      return signedAgain(message, { statement }, cluster);
    }),
  }));
}

function withBrokenSignature(message: Message): Hop {
  return { ...message.hop, frame: message.encode(message, flipped(message.signature, 0)) };
}

/** A client's message, as the client `name` would send it. */
function asSentBy(name: string, message: Message, { cluster }: Exchange): Hop {
  const statement = { ...message.statement, client: participant(cluster, name).id } as Statement;
  return signedAgain(message, { signer: name, statement }, cluster);
}

function nextVoter(name: string, ...except: readonly string[]): string {
  const at = VOTERS.indexOf(name) + 1;
  return [...VOTERS.slice(at), ...VOTERS].find((each) => !except.includes(each))!;
}

/** The honest nodes answer each list of questions. */
async function answered(exchange: Exchange, ...lists: (readonly Hop[])[]): Promise<Attempt[]> {
  const attempts: Attempt[] = [];
  for (const questions of lists) attempts.push({ frames: await exchange.answersTo(questions) });
  return attempts.filter(({ frames }) => frames.length > 0);
}

const ATTEMPTS: Record<Variation, (exchange: Exchange) => Attempt[] | Promise<Attempt[]>> = {
  /** A client gets the answers to another client's equal questions. A node gets the statement from another party. */
  otherAsker: (exchange) => {
    const { to, messages, cluster, questions } = exchange;
    const by = (name: string): Hop[] => questions.map((each) => asSentBy(name, each, exchange));
    if (!isNode(to)) return answered(exchange, by(OTHER_CLIENT), by(FORMER_CLIENT));
    const { from } = messages[0]!.hop;
    const voters = messages.length === 1 ? [nextVoter(from, to)] : [];
    return (isNode(from) ? [STANDBY, ...voters] : [WRITER]).map((signer) => ({
      frames: messages.map((each) => signedAgain(each, { signer }, cluster)),
    }));
  },

  /** A client's questions reach other nodes than it meant. A node's messages reach another node. */
  otherAddressee: async (exchange) => {
    const { to, hops, questions } = exchange;
    if (isNode(to)) {
      const receiver = nextVoter(to === FOLLOWER ? to : FOLLOWER, to, hops[0]!.from);
      return [{ receiver, frames: hops.map((hop) => ({ ...hop, to: receiver })) }];
    }
    const asked = questions.filter(({ hop }) => hop.to !== STANDBY);
    return answered(
      exchange,
      asked.map(({ hop }) => ({ ...hop, to: nextVoter(hop.to) })),
    );
  },

  /** The signers use keys that an earlier epoch listed. They name the present epoch, or that of the key. */
  replacedKey: (exchange) => {
    const { messages, cluster } = exchange;
    if (!isNode(messages[0]!.signer))
      return [{ frames: messages.map((each) => asSentBy(FORMER_CLIENT, each, exchange)) }];
    const ofVoters = messages.filter(({ signer }) => signer !== STANDBY);
    const anyKey = participant(cluster, FORMER_CLIENT).secretKey;
    return [{}, { epoch: 0 as Epoch }].map((epoch) => ({
      frames: ofVoters.map((each) => {
        const secretKey = participant(cluster, each.signer).replacedKey ?? anyKey;
        return signedAgain(
          each,
          { secretKey, statement: { ...each.statement, ...epoch } },
          cluster,
        );
      }),
    }));
  },

  /** Each message arrives again. Or the first one arrives over the links of all senders, and no other does. */
  repetition: ({ hops }) => {
    const again = hops.map((hop) => ({ ...hop, atMs: hop.atMs + 10 }));
    const copies = hops.flatMap(({ from }) => [hops[0]!, { ...hops[0]!, from }]);
    return [
      { frames: [...hops, ...again], like: hops },
      { frames: copies, like: hops.slice(0, 1) },
    ];
  },

  /** A bit flips in the signature, or at the end of the frame. */
  damagedMessage: ({ messages, hops }) => [
    { frames: messages.map(withBrokenSignature) },
    { frames: hops.map((hop) => ({ ...hop, frame: flipped(hop.frame, hop.frame.length - 1) })) },
  ],

  /** Another process with the client's key changes the last bit of its questions. Or the network breaks a signature. */
  damagedQuestion: (exchange) => {
    const { questions, cluster } = exchange;
    const changed = questions.map((each) =>
      withBody(each, flipped(each.body, each.body.length - 1), cluster),
    );
    // A node reads nothing after an invalid signature.
    const last = VOTERS.flatMap((node) => questions.findLast(({ hop }) => hop.to === node) ?? []);
    return answered(exchange, changed, last.map(withBrokenSignature));
  },
};

export async function trialOfExchange(exchange: Exchange): Promise<Trial> {
  const { to, kind, messages, hops, questions } = exchange;
  const effects = new Map<readonly Hop[], unknown>();
  const effectOf = async (frames: readonly Hop[]): Promise<unknown> => {
    if (!effects.has(frames)) effects.set(frames, await exchange.effectOf(frames));
    return effects.get(frames);
  };
  const none: readonly Hop[] = [];
  const compare =
    ({ frames, like = none, receiver }: Attempt): Comparison =>
    async () => [
      await exchange.effectOf(frames, receiver),
      await (receiver === undefined ? effectOf(like) : exchange.effectOf(like, receiver)),
    ];
  // The second control shows that the client would take answers that arrive as those in `ATTEMPTS` do.
  const askedAgain: Comparison = async () =>
    compare({ frames: await exchange.answersTo(questions.map(({ hop }) => hop)) })();
  const honest: Comparison = async () => [await effectOf(hops), await effectOf(none)];
  const variations = new Map<Variation, readonly Comparison[]>();
  for (const name of Object.keys(ATTEMPTS) as Variation[])
    if (name !== 'damagedQuestion' || !isNode(to))
      variations.set(name, (await ATTEMPTS[name](exchange)).map(compare));
  return {
    statement: messages[0]!.statement,
    controls: isNode(to) || kind === 'succession' ? [honest] : [honest, askedAgain],
    withField: (field) => withFieldChanged(exchange, field).map(compare),
    variations,
  };
}
