/**
 * A chat participant and its workers. Local commands pass through bounded queues for moderation and
 * intake. The projection and persistence workers read directly from the event log, so events are
 * never dropped.
 *
 * @module
 */
import { Chat } from "./core/chat.ts";
import type { Command, Decision } from "./core/decide.ts";
import { type ChatEvent, eventKey } from "./core/event.ts";
import { Identity, verifyEvent } from "./core/identity.ts";
import { moderate } from "./core/moderate.ts";
import type { Moderator } from "./core/moderation/moderator.ts";
import { SharedLog } from "./core/shared_log.ts";
import { type ChatView, viewOf, type ViewOptions } from "./core/view.ts";
import { generationName } from "../../robots/crdt/generations.ts";
import type { FaultPlan } from "../../robots/faults/plan.ts";
import { newGeneration } from "../../robots/engine/generation.ts";
import { Mesh } from "../../robots/mesh/mesh.ts";
import { delay } from "../../robots/platform/deadline.ts";
import { NODE_PLATFORM, type Platform } from "../../robots/platform/platform.ts";
import { Archive } from "./archive.ts";
import { Persistence } from "./persistence.ts";
import type { ChatTransport, OpenTransport } from "./transports.ts";
import { BoundedQueue, type Handler, Worker } from "./worker.ts";

export interface ChatNodeOptions {
  readonly open: OpenTransport;
  /** Creates a moderator. Called again if the moderator throws. */
  readonly moderator: () => Pick<Moderator, "check">;
  /**
   * Directory in which to store the identity and event history. If omitted, both are kept in
   * memory.
   */
  readonly dir?: string | undefined;
  /** Receives one-line notices, such as worker failures. */
  readonly onNotice: (line: string) => void;
  /** Called when the view may have changed. */
  readonly onChange: () => void;
  /** Clocks, randomness and disk. @default NODE_PLATFORM */
  readonly platform?: Platform;
}

/**
 * Capacity of each command queue. The content moderator needs about one second to check this many
 * commands.
 */
const COMMANDS_MAX = 1000;

/**
 * How long the initial sync waits for silent seeds once another peer has responded. Local discovery
 * lists ports that are mostly unused, so a long timeout would delay joining.
 */
const SEED_TIMEOUT_MS = 100;

/** Maximum time to wait for the initial sync before republishing stored events. */
const REPUBLISH_WAIT_MS = 2000;

/**
 * Maximum time to wait for the initial sync before joining under a display name. The sync takes
 * only milliseconds if any peer is running.
 */
const JOIN_WAIT_MS = 1000;

/** Number of stored events to republish before yielding to the event loop. */
const EVENTS_PER_YIELD = 500;

interface PendingCommand {
  readonly command: Command;
  readonly respond: (decision: Decision) => void;
}

export class ChatNode implements AsyncDisposable {
  readonly chat: Chat;
  readonly mesh: Mesh;
  readonly #transport: ChatTransport;
  readonly #options: ChatNodeOptions;
  readonly #platform: Platform;
  /** All events in arrival order. */
  readonly #events: ChatEvent[] = [];
  /** Number of events applied to the projections. */
  #projectedCount = 0;
  readonly #commands = new BoundedQueue<PendingCommand>(COMMANDS_MAX);
  readonly #moderated = new BoundedQueue<PendingCommand>(COMMANDS_MAX);
  readonly #moderation: Worker<PendingCommand>;
  readonly #intake: Worker<PendingCommand>;
  readonly #projections: Worker<ChatEvent>;
  readonly #persistence: Persistence | undefined;
  /** The reason that commands are refused, once the mesh has closed. */
  #closedReason: string | undefined;

  private constructor(
    mesh: Mesh,
    chat: Chat,
    transport: ChatTransport,
    archive: Archive | undefined,
    options: ChatNodeOptions,
  ) {
    this.mesh = mesh;
    this.chat = chat;
    this.#transport = transport;
    this.#options = options;
    this.#platform = options.platform ?? NODE_PLATFORM;
    const { after } = this.#platform;
    const { onNotice: onError } = options;
    this.#moderation = new Worker({
      name: "moderation",
      after,
      take: () => this.#commands.take(),
      createHandler: () => this.#moderate(),
      onError,
      onGiveUp: refuse,
    });
    this.#intake = new Worker({
      name: "intake",
      after,
      take: () => this.#moderated.take(),
      createHandler: () => (pending) => this.#execute(pending),
      onError,
      onGiveUp: refuse,
    });
    this.#persistence =
      archive && new Persistence({ archive, events: this.#events, after, onNotice: onError });
    this.#projections = new Worker({
      name: "projections",
      after,
      take: () => this.#events[this.#projectedCount],
      createHandler: () => this.#project(),
      onError,
      onGiveUp: (event, reason) => {
        this.#projectedCount += 1;
        onError(`cannot display event ${eventKey(event)}: ${reason}`);
      },
    });
  }

  /**
   * Starts a participant. It remains an observer until it executes a `join` command.
   *
   * @throws UserError if the data directory is unusable.
   */
  static async open(options: ChatNodeOptions): Promise<ChatNode> {
    const { dir, platform = NODE_PLATFORM } = options;
    const archive = dir === undefined ? undefined : new Archive(dir, platform);
    try {
      return await ChatNode.#start(options, platform, archive);
    } catch (error) {
      // Release the directory lock, and report the original error even if closing fails too.
      await archive?.close().catch(() => {});
      throw error;
    }
  }

  static async #start(
    options: ChatNodeOptions,
    platform: Platform,
    archive: Archive | undefined,
  ): Promise<ChatNode> {
    const { nowMs, wallMs, random, randomBytes } = platform;
    const stored = (await archive?.open()) ?? [];
    const identity = (await archive?.identity()) ?? Identity.create(randomBytes);
    const { id } = identity;
    const author = generationName({ id, generation: newGeneration(wallMs(), random) });
    const transport = await options.open(id, author);
    const mesh = await Mesh.open({
      id,
      platform,
      transport: transport.transport,
      peers: transport.peers,
      seedTimeoutMs: SEED_TIMEOUT_MS,
    });
    const log = new SharedLog(mesh.map<ChatEvent>("chat"), verifyEvent);
    const chat = new Chat({
      author,
      log,
      nowMs: () => mesh.nowMs(),
      wallMs,
      monotonicMs: nowMs,
      sign: (event) => identity.sign(event),
    });
    const node = new ChatNode(mesh, chat, transport, archive, options);
    log.subscribe((event) => node.#onEvent(event));
    for (const event of stored) log.deliver(event);
    // Ignore errors, which are expected if the node closes before republishing finishes.
    node.#republish(stored, log).catch(() => {});
    mesh.setProbePayload(() => chat.probePayload);
    mesh.on("probePayload", ({ id: from, bytes }) => {
      chat.receiveProbePayload(from, bytes);
      options.onChange();
    });
    mesh.on("peer", options.onChange);
    mesh.on("nameConflict", ({ message }) => {
      node.#closedReason = message;
      options.onNotice(message);
    });
    mesh.on("error", ({ message }) => options.onNotice(message));
    return node;
  }

  /** Queues a command and resolves when it has been accepted or rejected. */
  execute(command: Command): Promise<Decision> {
    return new Promise((respond) => {
      offer(this.#commands, this.#moderation, { command, respond });
    });
  }

  view(options: Pick<ViewOptions, "order" | "until" | "last"> = {}): ChatView {
    const reachable = this.mesh.peers.filter(
      ({ status }) => status === "alive" || status === "suspect",
    );
    const reachableIds = new Set([this.mesh.id, ...reachable.map(({ id }) => id)]);
    const isAlive = (id: string): boolean => reachableIds.has(id);
    return viewOf(this.chat.conversation, { ...options, nowMs: this.#platform.nowMs(), isAlive });
  }

  /** Whether accepted events are on disk. It is false without `dir` and during a disk failure. */
  get isPersisting(): boolean {
    return this.#persistence?.isFailing === false;
  }

  get faults(): FaultPlan {
    return this.#transport.faults.injector.plan;
  }

  setFaults(plan: FaultPlan): void {
    this.#transport.faults.setPlan(plan);
  }

  async close(): Promise<void> {
    this.#closedReason = "the chat is closed";
    await this.mesh.close();
    await this.#transport.close?.();
    await this.#persistence?.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #onEvent(event: ChatEvent): void {
    this.#events.push(event);
    void this.#projections.wake();
    void this.#persistence?.wake();
  }

  /**
   * Executes a command and responds once its events are in the log and, if persistence is enabled,
   * on disk.
   */
  async #execute({ command, respond }: PendingCommand): Promise<void> {
    if (command.kind === "join") await this.#awaitInitialSync();
    // Publishing would fail after the event is created, and each retry would duplicate the event.
    if (this.#closedReason !== undefined) return refuse({ command, respond }, this.#closedReason);
    const decision = this.chat.execute(command);
    if (this.#persistence === undefined) respond(decision);
    else void this.#persistence.wake().then(() => respond(decision));
  }

  /**
   * Waits for the chat history so that this node's join event sorts after it. Otherwise, a
   * participant with a slow clock could appear to have joined first and steal another participant's
   * name.
   */
  async #awaitInitialSync(): Promise<void> {
    if (this.#transport.peers.length === 0) return;
    await this.#waitUntilJoined(JOIN_WAIT_MS);
    await this.#projections.wake();
  }

  /** Publishes stored events to the mesh, since this node may hold the only copy. */
  async #republish(stored: readonly ChatEvent[], log: SharedLog): Promise<void> {
    if (stored.length === 0) return;
    await this.#waitUntilJoined(REPUBLISH_WAIT_MS);
    for (const [i, event] of stored.entries()) {
      if (i % EVENTS_PER_YIELD === 0) await delay(this.#platform.after, 0);
      log.append(event);
    }
  }

  /** Resolves when the initial sync completes, the timeout expires or the mesh closes. */
  async #waitUntilJoined(timeoutMs: number): Promise<void> {
    const timeout = new AbortController();
    const cancel = this.#platform.after(timeoutMs, () => timeout.abort());
    await this.mesh.joined({ signal: timeout.signal }).catch(() => {});
    cancel();
  }

  #moderate(): Handler<PendingCommand> {
    const moderator = this.#options.moderator();
    return ({ command, respond }) => {
      const moderated = moderate(command, moderator);
      if (moderated.kind === "refused") respond(moderated);
      else offer(this.#moderated, this.#intake, { command: moderated, respond });
    };
  }

  /**
   * Rebuilds the projections from the events applied so far and returns the handler for new events.
   */
  #project(): Handler<ChatEvent> {
    this.chat.rebuild(this.#events.slice(0, this.#projectedCount));
    return (event) => {
      this.chat.receive(event);
      this.#projectedCount += 1;
      this.#options.onChange();
    };
  }
}

function refuse({ respond }: PendingCommand, reason: string): void {
  respond({ kind: "refused", reason: `cannot process command: ${reason}` });
}

function offer(
  queue: BoundedQueue<PendingCommand>,
  worker: Worker<PendingCommand>,
  pending: PendingCommand,
): void {
  if (queue.offer(pending)) void worker.wake();
  else refuse(pending, `queue is full (${COMMANDS_MAX} pending); retry later`);
}
