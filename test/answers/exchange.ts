/**
 * Records an honest exchange among all parties. Then replays it to the receiver alone, with other messages in place of
 * the exchange's. From the first of them on, the receiver gets nothing else, so no repetition can hide their effect.
 */
import { equalBytes } from '../../src/base/bytes.ts';
import { CLIENT, isNode, LEADER, textOf, VOTERS, type Cluster } from './cluster.ts';
import { contentOf, messageIn, queriesIn, type Kind, type Message } from './messages.ts';
import { World, type Hop } from './world.ts';

/** What happens in a cluster that has a leader, and whose client is linked. */
export type Story = (world: World) => Promise<void>;

export interface ExchangeOptions {
  readonly story: Story;
  readonly to: string;
  /** The exchange is the first Read that contains these `QUERIES`, or the answers to it. */
  readonly query?: readonly string[];
  /** The exchange is the LinkFrames with this kind of content. */
  readonly content?: string;
  /** Narrows the messages of the exchange. It has the first one of each sender. */
  readonly where?: (message: Message) => boolean;
  /** Replaces each message by one that only a faulty node would send. */
  readonly rewrite?: (message: Message, cluster: Cluster) => Hop;
  /** Other messages that the receiver needs, and so still gets. */
  readonly needs?: (message: Message) => boolean;
  /** The messages with which the receiver reacts, if they are among `INQUIRIES`, or the receiver is a client. */
  readonly causes?: (message: Message) => boolean;
  /** How long the receiver takes to react; default: `REACTION_MS`. */
  readonly reactionMs?: number;
  readonly isRaft?: true;
}

/**
 * With these messages a node asks for a proof, corrects a peer (M5), or accuses it (L2, V1, S1). They show that it has
 * not accepted a message, so they are no effect.
 */
const INQUIRIES: readonly Kind[] = ['fetch-entries', 'proof', 'succession', 'refusal', 'evidence'];

/** Until then the cluster elects `LEADER`. */
const STORY_BEGINS_MS = 120;
/** How long a receiver may take to react: more than a tick. */
const REACTION_MS = 30;

export class Exchange {
  readonly cluster: Cluster;
  readonly to: string;
  readonly kind: Kind;
  /** The honest messages. */
  readonly messages: readonly Message[];
  readonly hops: readonly Hop[];
  readonly #options: ExchangeOptions;
  /** The world of the story, which still runs. */
  readonly #world: World;
  readonly #recorded: readonly Message[];
  readonly #traffic: readonly Hop[];
  /** The position of the exchange's first message in `#traffic`. */
  readonly #first: number;

  static async record(kind: Kind, options: ExchangeOptions, cluster: Cluster): Promise<Exchange> {
    const nodes = cluster.epochs.configuration.members.map(({ id }) => id);
    const world = await World.of(cluster, [...nodes, CLIENT]);
    await world.run(options.isRaft ? 2_000 : STORY_BEGINS_MS);
    if (!options.isRaft && world.node(LEADER)?.host.status().core.role !== 'leader')
      throw new Error(`${LEADER} does not lead`);
    const beginMs = world.nowMs;
    await options.story(world);
    await world.run(REACTION_MS);
    return new Exchange(kind, options, world, beginMs);
  }

  private constructor(kind: Kind, options: ExchangeOptions, world: World, beginMs: number) {
    this.cluster = world.cluster;
    this.to = options.to;
    this.kind = kind;
    this.#options = options;
    this.#world = world;
    this.#traffic = [...world.hops];
    this.#recorded = this.#messagesIn(this.#traffic);
    const honest = this.#select(this.#recorded.filter(({ hop }) => hop.atMs > beginMs));
    if (honest[0] === undefined) throw new Error(`the story sends no such ${kind} to ${this.to}`);
    this.#first = this.#traffic.indexOf(honest[0].hop);
    this.messages = this.#asSent(honest);
    this.hops = this.messages.map(({ hop }) => hop);
  }

  #messagesIn(hops: readonly Hop[]): readonly Message[] {
    const hasStatement = ({ from, to }: Hop): boolean =>
      !this.#options.isRaft || !isNode(from) || !isNode(to);
    return hops.filter(hasStatement).flatMap((hop) => messageIn(hop, this.cluster) ?? []);
  }

  #select(all: readonly Message[]): readonly Message[] {
    const { query, content, where = () => true } = this.#options;
    const nonceOf = ({ statement }: Message): unknown => 'nonce' in statement && statement.nonce;
    const asks = ({ statement, hop, body }: Message): boolean =>
      statement.kind === 'read' &&
      hop.from === CLIENT &&
      (query ?? []).every((name) => queriesIn(body).includes(name));
    const nonces = new Set(all.filter(asks).map(nonceOf));
    const fitting = all
      .filter(({ hop, statement }) => hop.to === this.to && statement.kind === this.kind)
      .filter(({ hop }) => content === undefined || contentOf(hop.frame, this.cluster) === content)
      .filter((each) => (query === undefined || nonces.has(nonceOf(each))) && where(each));
    return fitting.filter((each) => each === fitting.find(({ hop }) => hop.from === each.hop.from));
  }

  #asSent(messages: readonly Message[]): readonly Message[] {
    const { rewrite } = this.#options;
    if (rewrite === undefined) return messages;
    const change = (each: Message): Hop =>
      each.statement.kind === this.kind ? rewrite(each, this.cluster) : each.hop;
    return this.#messagesIn(messages.map(change));
  }

  get #lastMs(): number {
    return this.hops.at(-1)!.atMs;
  }

  /** All that the receiver, a client, has asked up to the end of the exchange. Requests go to all voters, as in C4. */
  get questions(): readonly Message[] {
    const sent = this.#recorded.filter(
      ({ hop }) => hop.from === this.to && hop.atMs < this.#lastMs,
    );
    return sent.flatMap((each) =>
      each.statement.kind === 'read'
        ? [each]
        : VOTERS.map((to) => ({ ...each, hop: { ...each.hop, to } })),
    );
  }

  /** Sends questions to the honest nodes. Returns their answers, which the network redirects to the receiver. */
  async answersTo(questions: readonly Hop[]): Promise<readonly Hop[]> {
    const world = this.#world;
    const answers: Hop[] = [];
    world.loses = (hop) => {
      if (hop.to === questions[0]?.from) answers.push(hop);
      // The world's own clients stay out of it.
      return isNode(hop.from)
        ? !isNode(hop.to)
        : !questions.some(({ frame }) => frame === hop.frame);
    };
    for (const { from, to, frame } of questions) world.send(from, to, frame);
    await world.run(REACTION_MS);
    const sent = this.#asSent(this.#messagesIn(answers));
    return sent.map(({ hop }) => ({ ...hop, to: this.to, atMs: this.#lastMs }));
  }

  /** What `receiver` concludes and sends if it gets these frames in place of the exchange's. */
  async effectOf(frames: readonly Hop[], receiver: string = this.to): Promise<unknown> {
    const { needs = () => false, causes = () => false, reactionMs = REACTION_MS } = this.#options;
    const { atMs: firstMs } = this.#traffic[this.#first]!;
    const later = new Set(this.#traffic.slice(this.#first));
    const needed = this.#recorded.filter(
      (each) => later.has(each.hop) && needs(each) && !this.#isOfExchange(each),
    );
    // Another receiver may have got its own copy of a message.
    const isCopy = ({ frame }: Hop): boolean =>
      this.hops.some((hop) => equalBytes(hop.frame, frame));
    const earlier = this.#traffic.slice(0, this.#first).filter((hop) => !isCopy(hop));
    const inputs = [...earlier, ...frames, ...needed.map(({ hop }) => hop)];
    const world = await World.of(this.cluster, [receiver]);
    for (const { run, atMs } of this.#world.actions) world.act(run, atMs);
    for (const hop of inputs) if (hop.to === receiver) world.deliver(hop);
    await world.run(this.#lastMs + reactionMs);
    const old = new Set(world.hops.flatMap((hop) => (hop.atMs > firstMs ? [] : textOf(hop.frame))));
    const sent = this.#messagesIn(world.hops.filter(({ atMs }) => atMs > firstMs));
    const isEffect = (each: Message): boolean =>
      causes(each) || (isCommitment(each) && !old.has(textOf(each.hop.frame)));
    return {
      ...world.partiesNamed(receiver)[0]!.conclusions,
      sent: summary(sent.filter(isEffect)),
    };
  }

  #isOfExchange(message: Message): boolean {
    const { statement, hop } = message;
    const isSame = (other: Message): boolean =>
      other.hop.from === hop.from &&
      other.statement.kind === statement.kind &&
      (!('nonce' in statement) || statement.nonce === (other.statement as typeof statement).nonce);
    return this.messages.some(isSame);
  }
}

/** Whether a message shows that its sender has accepted something. A client's do not, because it may always ask again. */
function isCommitment({ statement, signer, hop }: Message): boolean {
  const isAccusation = statement.kind === 'suspect' && statement.reason === 'rogue';
  const asksForProof =
    statement.kind === 'append-entries-response' && statement.accepted.index === 0;
  return (
    isNode(signer) &&
    signer === hop.from &&
    !isAccusation &&
    !asksForProof &&
    !INQUIRIES.includes(statement.kind)
  );
}

function describe(statement: object): string {
  return JSON.stringify(statement, (_, value: unknown) =>
    typeof value === 'bigint' ? `${value}` : value,
  );
}

/**
 * The distinct messages. Results are numbered, because next keys and reports differ from one replay to the next. An equal
 * result at a later index is no other answer.
 */
function summary(messages: readonly Message[]): readonly string[] {
  const results = new Map<string, number>();
  const lines = messages.map(({ hop, statement }) => {
    if (statement.kind !== 'read-reply') return `${hop.to} ${describe(statement)}`;
    const number = results.get(statement.resultDigest) ?? results.size;
    results.set(statement.resultDigest, number);
    return `${hop.to} ${describe({ ...statement, applied: 0, prepared: 0, resultDigest: number })}`;
  });
  return [...new Set(lines)].sort();
}
