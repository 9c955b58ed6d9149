/**
 * A participant of a chat with its workers: moderation and intake of what is said here, and the projections of what
 * everybody says, which is also kept on disk. What is said waits in bounded queues; events wait in the log itself, where nothing gets lost.
 *
 * @module
 */
import { Chat } from "./core/chat.ts";
import type { Command, Decision } from "./core/decide.ts";
import { type ChatEvent, eventKey } from "./core/event.ts";
import { Identity, isGenuine } from "./core/identity.ts";
import { moderate } from "./core/moderate.ts";
import type { Moderator } from "./core/moderation/moderator.ts";
import { SharedLog } from "./core/shared_log.ts";
import { type ChatView, viewOf, type ViewOptions } from "./core/view.ts";
import { counted } from "../../robots/engine/format.ts";
import { generationName } from "../../robots/crdt/lives.ts";
import type { FaultPlan } from "../../robots/faults/plan.ts";
import { newGeneration } from "../../robots/engine/life_number.ts";
import { Mesh } from "../../robots/mesh/mesh.ts";
import { monotonicNowMs } from "../../robots/platform/clock.ts";
import { sleep, withDeadline } from "../../robots/platform/deadline.ts";
import { Archive } from "./archive.ts";
import type { ChatTransport, OpenTransport } from "./transports.ts";
import { BoundedQueue, type Handler, Worker } from "./worker.ts";

export interface ChatNodeOptions {
  readonly open: OpenTransport;
  /** Begins a moderator, and another one when that has failed. */
  readonly moderator: () => Pick<Moderator, "judge">;
  /** Keeps all events there, and who this is. @default in memory */
  readonly dir?: string | undefined;
  /** Hears in words when a worker fails. */
  readonly note: (line: string) => void;
  /** Something may look different now. */
  readonly changed: () => void;
}

/** Commands that wait at a worker: more than a person types, and a second's work for a moderator. */
const COMMANDS_MAX = 1000;

/** After the disk has failed for good, events wait for so long until it is tried again. */
const DISK_RETRY_MS = 10_000;

/** For others to tell what they have, before events of earlier processes are told again. */
const JOIN_MS = 2000;

/** For others to tell what was said, before this one takes a name. Mostly it takes milliseconds; who is alone waits. */
const HEAR_MS = 1000;

/** Events of earlier processes that are told without a pause for others. */
const TOLD_AT_ONCE = 500;

interface Given {
  readonly command: Command;
  readonly answer: (decision: Decision) => void;
}

export class ChatNode implements AsyncDisposable {
  readonly chat: Chat;
  readonly mesh: Mesh;
  readonly #transport: ChatTransport;
  readonly #options: ChatNodeOptions;
  /** All events, in the order in which they came. */
  readonly #events: ChatEvent[] = [];
  /** How many of them the projections have. */
  #projected = 0;
  readonly #commands = new BoundedQueue<Given>(COMMANDS_MAX);
  readonly #moderated = new BoundedQueue<Given>(COMMANDS_MAX);
  readonly #moderation: Worker<Given>;
  readonly #intake: Worker<Given>;
  readonly #projections: Worker<ChatEvent>;
  readonly #archive: Archive | undefined;
  readonly #persistence: Worker<number> | undefined;
  /** How many events are on disk. */
  #kept = 0;
  #keepAfterMs = 0;

  private constructor(
    mesh: Mesh,
    chat: Chat,
    transport: ChatTransport,
    archive: Archive | undefined,
    options: ChatNodeOptions,
  ) {
    this.mesh = mesh;
    this.#archive = archive;
    this.chat = chat;
    this.#transport = transport;
    this.#options = options;
    const { note: failed } = options;
    this.#moderation = new Worker({
      name: "moderation",
      take: () => this.#commands.take(),
      begin: () => this.#moderate(),
      failed,
      gaveUp: refuse,
    });
    this.#intake = new Worker({
      name: "intake",
      take: () => this.#moderated.take(),
      begin: () => (given) => this.#take(given),
      failed,
      gaveUp: refuse,
    });
    this.#persistence = archive && this.#keepIn(archive);
    this.#projections = new Worker({
      name: "projections",
      take: () => this.#events[this.#projected],
      begin: () => this.#project(),
      failed,
      gaveUp: (event, reason) => {
        this.#projected += 1;
        failed(`cannot show ${eventKey(event)}: ${reason}`);
      },
    });
  }

  static async open(options: ChatNodeOptions): Promise<ChatNode> {
    const archive = options.dir === undefined ? undefined : new Archive(options.dir);
    const past = (await archive?.open()) ?? [];
    const identity = (await archive?.identity()) ?? Identity.create();
    const { id } = identity;
    const author = generationName({ id, generation: newGeneration(Date.now(), Math.random) });
    const transport = await options.open(id, author);
    const mesh = await Mesh.open({ id, transport: transport.transport, peers: transport.peers });
    const log = new SharedLog(mesh.map<ChatEvent>("chat"), isGenuine);
    const chat = new Chat({
      author,
      log,
      nowMs: () => mesh.nowMs(),
      wallMs: Date.now,
      steadyMs: monotonicNowMs,
      sign: (event) => identity.sign(event),
    });
    const node = new ChatNode(mesh, chat, transport, archive, options);
    log.follow((event) => node.#arrive(event));
    for (const event of past) log.recall(event);
    // It may be closed before.
    tellAgain(past, log, mesh).catch(() => {});
    mesh.attach(() => chat.attachment);
    mesh.on("note", ({ id: from, bytes }) => {
      chat.attached(from, bytes);
      options.changed();
    });
    mesh.on("peer", options.changed);
    mesh.on("ended", ({ message }) => options.note(message));
    return node;
  }

  /** Gives a command. The answer says what became of it. */
  perform(command: Command): Promise<Decision> {
    return new Promise((answer) => {
      offer(this.#commands, this.#moderation, { command, answer });
    });
  }

  view(options: Pick<ViewOptions, "order" | "until" | "last"> = {}): ChatView {
    const living = this.mesh.peers.filter(
      ({ status }) => status === "alive" || status === "suspect",
    );
    const heard = new Set([this.mesh.id, ...living.map(({ id }) => id)]);
    const isAlive = (id: string): boolean => heard.has(id);
    return viewOf(this.chat.conversation, { ...options, nowMs: monotonicNowMs(), isAlive });
  }

  get faults(): FaultPlan {
    return this.#transport.faults.injector.plan;
  }

  setFaults(plan: FaultPlan): void {
    this.#transport.faults.setPlan(plan);
  }

  async close(): Promise<void> {
    await this.mesh.close();
    await this.#transport.close?.();
    await this.#persistence?.wake();
    await this.#archive?.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #arrive(event: ChatEvent): void {
    this.#events.push(event);
    void this.#projections.wake();
    void this.#persistence?.wake();
  }

  /** Answers when what was said is in the log, and on disk where there is one. */
  async #take({ command, answer }: Given): Promise<void> {
    if (command.kind === "join") await this.#hear();
    const decision = this.chat.perform(command);
    if (this.#persistence === undefined) answer(decision);
    else void this.#persistence.wake().then(() => answer(decision));
  }

  /** Who joins must come after all who are there, also with a slow clock: else it would take their names. */
  async #hear(): Promise<void> {
    if (this.#transport.peers.length === 0) return;
    await withDeadline(this.mesh.joined(), HEAR_MS, "joining").catch(() => {});
    await this.#projections.wake();
  }

  #keepIn(archive: Archive): Worker<number> {
    const { note } = this.#options;
    return new Worker({
      name: "persistence",
      take: () => {
        const { length } = this.#events;
        return this.#kept < length && monotonicNowMs() >= this.#keepAfterMs ? length : undefined;
      },
      begin: () => async (count) => {
        await archive.keep(this.#events.slice(this.#kept, count));
        this.#kept = count;
      },
      failed: note,
      gaveUp: (count, reason) => {
        this.#keepAfterMs = monotonicNowMs() + DISK_RETRY_MS;
        note(`${counted(count - this.#kept, "event")} not on disk yet: ${reason}`);
      },
    });
  }

  #moderate(): Handler<Given> {
    const moderator = this.#options.moderator();
    return ({ command, answer }) => {
      const moderated = moderate(command, moderator);
      if (moderated.kind === "refused") answer(moderated);
      else offer(this.#moderated, this.#intake, { command: moderated, answer });
    };
  }

  /** Begins with all that was there: a projection can always be made anew. */
  #project(): Handler<ChatEvent> {
    this.chat.rebuild(this.#events.slice(0, this.#projected));
    return (event) => {
      this.chat.receive(event);
      this.#projected += 1;
      this.#options.changed();
    };
  }
}

function refuse({ answer }: Given, reason: string): void {
  answer({ kind: "refused", reason: `cannot do this now: ${reason}` });
}

function offer(queue: BoundedQueue<Given>, worker: Worker<Given>, given: Given): void {
  if (queue.offer(given)) void worker.wake();
  else refuse(given, `${COMMANDS_MAX} others wait already, so try again later`);
}

/** What is kept here may be nowhere else any more. */
async function tellAgain(past: readonly ChatEvent[], log: SharedLog, mesh: Mesh): Promise<void> {
  if (past.length === 0) return;
  await withDeadline(mesh.joined(), JOIN_MS, "joining").catch(() => {});
  for (const [i, event] of past.entries()) {
    if (i % TOLD_AT_ONCE === 0) await sleep(0);
    log.append(event);
  }
}
