/** The components of a replica, and how they are connected. */
import { unreachable } from '../base/assert.ts';
import { limits } from '../base/limits.ts';
import type { CoreEvent, Effect, DiskWriteTicket } from '../consensus/core.ts';
import { addedGatedFeatures } from '../consensus/model/configuration.ts';
import type { Entry } from '../consensus/model/entry.ts';
import type { LogIndex, NodeId } from '../consensus/model/ids.ts';
import type { RequestOutcome } from '../machine/machine.ts';
import { ClientResponder } from './clients/client-responder.ts';
import { EntryApplier } from './applier.ts';
import { ClientFairScheduler } from './clients/client-scheduler.ts';
import { ClientHandler } from './clients/client-handler.ts';
import { EarlyReplySender } from './clients/early-replies.ts';
import type { ReplicaHostFailureCode } from './failure.ts';
import { clusterSupportsFeature, acceptsProcessSessions } from './features.ts';
import { FetchServer } from './peers/fetch-server.ts';
import { GroupCommitWriter } from './group-writer.ts';
import { createClientRoleLookup } from './machine-entry.ts';
import type { NodeMetrics } from './node-metrics.ts';
import { PeerOutbox } from './peers/outbox.ts';
import { PeerRateLimiter } from './peers/peer-rate-limiter.ts';
import { PeerHandler } from './peers/peer-handler.ts';
import type { AnyPeerMessage } from './protocol.ts';
import { ReceiptHandler } from './clients/receipt-handler.ts';
import type { ReplicaDeps, ReplicaOptions } from './replica-deps.ts';
import { ReplyModeRegistry } from './clients/reply-mode-registry.ts';
import { SharedReplySender } from './clients/shared-replies.ts';
import type { LocalNodeStatus } from './clients/status.ts';
import { WORK_COST_US } from './work.ts';
import type { ClientRequest } from '../consensus/model/request.ts';

interface ComponentCallbacks<M> {
  readonly onDurable: (ticket: DiskWriteTicket) => void;
  readonly onApplied: (entry: Entry, outcomes: readonly RequestOutcome[]) => void;
  /** Called when reads see the state after this entry. */
  readonly onWritten: (index: LogIndex) => void;
  readonly onLoaded: (peer: NodeId, entries: readonly Entry[]) => void;
  readonly onFound: (request: ClientRequest) => void;
  readonly onIdle: () => void;
  readonly onFailure: (code: ReplicaHostFailureCode, error: unknown) => void;
  readonly onEvent: (event: CoreEvent<M>) => void;
  readonly wake: () => void;
  readonly status: () => LocalNodeStatus;
}

export interface ReplicaComponents<M extends AnyPeerMessage> {
  readonly writer: GroupCommitWriter;
  readonly outbox: PeerOutbox<M>;
  readonly applier: EntryApplier;
  readonly fetches: FetchServer;
  /**
   * Reads entries that a plain Raft leader must send to a follower. It needs no limit, because the core requests only
   * one load per peer at a time.
   */
  readonly load: (effect: Extract<Effect, { type: 'load' }>) => void;
  /** S4: the pool bounds the number of these lookups. They read only sessions, which are usually in memory. */
  readonly lookUp: (requests: readonly ClientRequest[]) => void;
  readonly responder: ClientResponder;
  readonly early: EarlyReplySender;
  readonly shared: SharedReplySender;
  readonly receipts: ReceiptHandler;
  readonly peers: PeerHandler<M>;
  readonly clients: ClientHandler;
  readonly scheduler: ClientFairScheduler;
}

export function createReplicaComponents<M extends AnyPeerMessage>(
  { self, configuration }: ReplicaOptions,
  deps: ReplicaDeps<M>,
  metrics: NodeMetrics,
  replica: ComponentCallbacks<M>,
): ReplicaComponents<M> {
  const { core, wire, signer, verifier, replyPolicy, machine, store, links, context, epochs } =
    deps;
  const { clock, log, replyModes = new ReplyModeRegistry() } = deps;
  const { counters, refusals, syncs } = metrics;
  const { epoch, members, parameters } = configuration;
  const { onIdle, onEvent } = replica;
  const onMachineFailure = (error: unknown): void => replica.onFailure('machine-failed', error);
  const onStoreFailure = (error: unknown): void => replica.onFailure('store-failed', error);
  const nowMs = (): number => clock.now().monotonicMs;
  const roleOf = createClientRoleLookup(configuration);

  const scheduler = new ClientFairScheduler();
  const rateLimiter = new PeerRateLimiter(parameters);
  const others = members.map(({ id }) => id).filter((id) => id !== self);
  const outbox = new PeerOutbox<M>({ others }, { links, counters, wire });
  const responder = new ClientResponder({
    core,
    context,
    signer,
    replyPolicy,
    links,
    counters,
    refusals,
    nowMs,
    epoch,
    onSent: (client, bytes) =>
      scheduler.charge(client, WORK_COST_US.answer + bytes * WORK_COST_US.byteAnswered, nowMs()),
  });
  const early = new EarlyReplySender({ context, machine, replyModes, responder });
  const shared = new SharedReplySender({ replyModes, replyPolicy, responder });
  const writer = new GroupCommitWriter({
    store,
    syncs,
    nowMs,
    onDurable: replica.onDurable,
    onFailure: onStoreFailure,
  });
  const applier = new EntryApplier({
    machine,
    store,
    configuration,
    roleOf,
    onState: deps.onState,
    onApplied: (entry, outcomes) => {
      receipts.cacheHeader(entry);
      replica.onApplied(entry, outcomes);
    },
    onWritten: replica.onWritten,
    onExecuted: (entry, outcomes, term) => early.executed(entry, outcomes, term),
    onIdle,
    onFailure: onMachineFailure,
  });
  const receipts = new ReceiptHandler({
    context,
    machine,
    store,
    replyModes,
    responder,
    committed: () => applier.target,
    charge: (client, us) => scheduler.charge(client, us, nowMs()),
  });
  return {
    writer,
    outbox,
    responder,
    early,
    shared,
    receipts,
    scheduler,
    applier,
    fetches: new FetchServer({
      core,
      store,
      epochs,
      nowMs,
      mayRead: deps.mayRead ?? (() => true),
      rateLimiter,
      send: (to, body, after) =>
        outbox.send({ type: 'send', to, message: wire.entries(body), after }, writer.durable),
      onIdle,
      onFailure: onStoreFailure,
    }),
    load: ({ peer, from, upTo }) => {
      const { fetchEntriesMax, fetchBytesMax } = limits;
      store
        .readCommitted(from, upTo, fetchEntriesMax, fetchBytesMax)
        .then((entries) => replica.onLoaded(peer, entries), onStoreFailure);
    },
    lookUp: (requests) => {
      for (const request of requests)
        machine
          .lookup({ ...request.statement, digest: request.digest })
          .then(({ type }) => type === 'known' && replica.onFound(request), onMachineFailure);
    },
    peers: new PeerHandler<M>(
      { shareBytes: parameters.capacityBytes / members.length },
      { core, wire, links, counters, nowMs, rateLimiter, onEvent },
    ),
    clients: new ClientHandler({
      context,
      verifier,
      machine,
      links,
      log,
      counters,
      refusals,
      replyModes,
      epoch,
      roleOf,
      nowMs,
      answerSnapshot: deps.answerSnapshot,
      answerNextKey: deps.answerNextKey,
      responder,
      scheduler,
      receipts,
      status: replica.status,
      supportsSessions: () => acceptsProcessSessions({ self, ...configuration }, deps),
      findUnsupported: (next) =>
        addedGatedFeatures(configuration, next).find(
          (feature) => !clusterSupportsFeature(feature, { self, ...configuration }, deps),
        ),
      isOfLaterEpoch: (client) => (deps.linkKeys?.('client', client) ?? []).length > 0,
      onRequest: (request) => {
        replyPolicy?.onRequest(request);
        early.onRequest(request);
        shared.onRequest(request);
        onEvent({ type: 'requested', request });
      },
      isPastEpoch: () => core.basicStatus().isPastEpoch === true,
      // N3: if this voter has not yet told the others about an entry that it prepared, make it do so now, because a
      // reader needs the commit.
      onRead: () => {
        if (core.basicStatus().isHolding === true) onEvent({ type: 'read' });
      },
      requestReadIndex: () => onEvent({ type: 'read-index' }),
      onChange: (change) => onEvent({ type: 'change', change }),
      wake: replica.wake,
      onFailure: onMachineFailure,
    }),
  };
}

export function runEffect<M extends AnyPeerMessage>(
  effect: Exclude<Effect<M>, { type: 'succeed' | 'halt' | 'slow-leader-replaced' }>,
  components: ReplicaComponents<M>,
  deps: Pick<ReplicaDeps<M>, 'log' | 'onSettled'>,
): void {
  switch (effect.type) {
    case 'store':
      return components.writer.add(effect.ticket, effect.records);
    case 'send':
      return components.outbox.send(effect, components.writer.durable);
    case 'prepared':
      return components.early.isWanted
        ? components.applier.prepare(effect.term, effect.entries)
        : undefined;
    case 'apply':
      return components.applier.push(effect.entries);
    case 'answer':
    case 'serve':
      return components.fetches.enqueue(effect.to, effect);
    case 'load':
      return components.load(effect);
    case 'settled':
      return deps.onSettled?.();
    case 'read-index':
      return components.clients.onReadIndex(effect.index);
    case 'repeated':
      return components.clients.repeated(effect.request);
    case 'look-up':
      return components.lookUp(effect.requests);
    case 'overloaded':
      return components.responder.overloaded(effect.request);
    case 'report':
      return deps.log(effect.level, effect.code, effect.text, effect.detail);
    default:
      return unreachable(effect);
  }
}
