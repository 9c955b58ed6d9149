/**
 * Broadcast with very few messages (challenges 3d and 3e): once an epoch every node with news sends
 * them to the hub, just in time, and the hub sends each node one message with the news of all nodes
 * and the acknowledgement of its own. That is at most 2(n - 1) messages per epoch for any number of
 * operations, and two hops besides the wait for the epoch. It is gather and scatter from parallel
 * computing (Message Passing Interface Forum 1994, chapter 4), with anti-entropy (Demers et al.
 * 1987, "Epidemic Algorithms for Replicated Database Maintenance") for all failures:
 *
 * - The hub's messages are numbered; a node that detects a gap, or a new incarnation of the hub,
 *   starts a sync session.
 * - News without an acknowledgement are sent again, then to another node: a node that receives news
 *   acts as hub. The first node in the order of names becomes the hub again when it answers.
 * - When there is no more news, every node sends the hub its digest once, and the hub syncs with
 *   those that differ or are silent. After that there are no messages.
 *
 * **What a kill costs.** Nothing: a node sends only what is on its disk, and its next incarnation
 * begins with that and with sync sessions. Without a disk (node.disk) a killed node loses the
 * operations since it last sent its news: those of an epoch, or more while it is cut off.
 *
 * Not for large elements, because a batch is one message.
 *
 * @module
 */
import type { Message } from "../../../robots/node/message.ts";
import type { Cancel, Content, Node } from "../../../robots/node/node.ts";
import { Elements } from "./elements.ts";
import {
  type Acknowledgement,
  type Gather,
  isAcknowledgement,
  isGather,
  isTalk,
  isScatter,
  type ScatterMessage,
  type Unchecked,
} from "./hub_messages.ts";
import { type HubOptions, hubOptions } from "./hub_options.ts";
import { Repairs, type Talk } from "./repair.ts";
import { HubChoice } from "./gather_scatter_choice.ts";
import { GatherDeadline, HOP_MS_FIRST } from "./gather_scatter_deadline.ts";
import { type Got, HubSequences, Hub } from "./gather_scatter_hub.ts";
import { MissedNews } from "./gather_scatter_missed.ts";
import { type Batch, News } from "./pending_batches.ts";

/** How often a node looks whether anything is late. It sends nothing when nothing is. */
const LOOK_MS = 100;

/** Quiet for an epoch and so long, milliseconds, a node shows the hub what it holds. */
const QUIET_MS = 1000;

/** After this the hub asks the nodes whose digests are missing: they have had time to arrive. */
const HUB_QUIET_MS = 1700;

/**
 * Timers are early by at most this many epochs: some milliseconds, because they have no finer
 * resolution.
 */
const EARLY_MAX = 0.25;

/** A life's first batch is numbered by chance, below this: two lives hardly ever share a number. */
const FIRST_BATCH_MAX = 2 ** 40;

/** Beginnings of a conversation with a hub before it counts as dead. */
const TALKS_MAX = 4;

export default (node: Node): void => {
  new Broadcaster(node, hubOptions(node.args)).start();
};

class Broadcaster {
  readonly #node: Node;
  readonly #epochMs: number;
  readonly #answerMs: number;
  readonly #elements: Elements;
  readonly #repairs: Repairs;
  readonly #choice: HubChoice;
  readonly #deadline: GatherDeadline;
  readonly #news: News;
  readonly #hub: Hub;
  readonly #late: MissedNews;
  readonly #heard = new HubSequences();
  /** Of this incarnation as a hub. */
  readonly #generation: string;
  #hasBegun = false;
  #endEpochs: Cancel = () => {};
  /** Ends the wait for the deadline, while there is one. */
  #gathering: Cancel | undefined;
  /** Whether the current hub has not yet acknowledged a message, after another hub failed. */
  #isSearching = false;
  /** Whether it has acted as hub, and there may be nodes that lack something. */
  #isResponsible = false;
  /**
   * Whether this node has sent all its elements as the hub, or all others are known to hold them.
   */
  #isSole = true;
  /** Whether a message of the hub may be missing. */
  #isMissing = false;
  /** The hub and the state that this node has shown it. */
  #shown = "";
  #lastNewsMs: number;

  constructor(node: Node, { epochMs, slackMs, answerMs }: HubOptions) {
    this.#node = node;
    this.#answerMs = answerMs;
    this.#epochMs = epochMs;
    this.#elements = new Elements(node.disk);
    this.#repairs = new Repairs(this.#elements, (to, talk) =>
      this.#send(to, { type: "repair", ...talk }),
    );
    this.#choice = new HubChoice(node.ids, node.id);
    this.#deadline = new GatherDeadline(epochMs, slackMs);
    this.#news = new News(Math.floor(node.random() * FIRST_BATCH_MAX));
    this.#hub = new Hub(node.peers);
    this.#late = new MissedNews(epochMs);
    this.#generation = node.random().toString(36);
    this.#lastNewsMs = node.now();
  }

  start(): void {
    const node = this.#node;
    node.on("topology", () => this.#begin());
    node.on("read", () => this.#read());
    node.on<{ message?: unknown }>("broadcast", (request) => this.#broadcast(request));
    this.#on("gather", isGather, (src, body) => this.#receiveGather(src, body));
    this.#on("scatter", isScatter, (src, body) => this.#receiveScatter(src, body));
    this.#on("got", isAcknowledgement, (src, body) => this.#receiveAcknowledgement(src, body));
    this.#on("repair", isTalk, (src, body) => this.#receiveRepair(src, body));
    if (this.#elements.list.length > 0) this.#beginAgain();
    this.#beginEpochs();
    node.every(LOOK_MS, () => this.#look());
  }

  #on<T>(
    type: string,
    is: (body: Unchecked) => body is Unchecked & T,
    take: (from: string, body: T) => void,
  ): void {
    const node = this.#node;
    node.on(type, ({ src, body }) => {
      if (!is(body)) throw node.error("malformed-request", `${type} must be what nodes tell nodes`);
      take(src, body);
    });
  }

  /** This node was killed: it may have elements that no other node has, and lack some. */
  #beginAgain(): void {
    const nowMs = this.#node.now();
    const { current, isSelf } = this.#choice;
    this.#isMissing = !isSelf;
    this.#isSole = false;
    this.#isResponsible = isSelf;
    const others = isSelf ? this.#node.peers : [current];
    for (const peer of others) this.#repairs.begin(peer, nowMs, TALKS_MAX);
  }

  /** Nothing leaves this node that the next life would not know. */
  #send(to: string, content: Content): void {
    this.#elements.save();
    this.#node.send(to, content);
  }

  /**
   * Clients send the topology to all nodes at about the same time: the best moment for a first
   * epoch.
   */
  #begin(): Content {
    if (!this.#hasBegun) {
      this.#hasBegun = true;
      this.#deadline.begin(this.#node.now());
      this.#endEpochs();
      this.#endEpochs = this.#node.after(HOP_MS_FIRST, () => this.#beginEpochs());
    }
    return { type: "topology_ok" };
  }

  #beginEpochs(): void {
    const epochMs = this.#epochMs;
    if (epochMs === 0) return;
    const beganMs = this.#node.now();
    this.#endEpochs = this.#node.every(epochMs, () => {
      const epochs = Math.floor((this.#node.now() - beganMs) / epochMs + EARLY_MAX);
      const endMs = beganMs + epochs * epochMs;
      this.#late.ended(endMs);
      this.#scatter(endMs);
    });
  }

  #broadcast(request: Message<{ message?: unknown }>): void {
    const { message } = request.body;
    if (message === undefined)
      throw this.#node.error("malformed-request", "broadcast must have a message");
    const fresh = this.#elements.add([message]);
    this.#elements.save();
    if (this.#answerMs === 0) this.#node.reply(request, OK);
    else this.#node.after(this.#answerMs, () => this.#node.reply(request, OK));
    this.#sendToHub(fresh);
  }

  #read(): Content {
    this.#elements.save();
    return { type: "read_ok", messages: this.#elements.list };
  }

  /** These elements are new here, and the hub did not receive them from another node. */
  #sendToHub(news: readonly unknown[]): void {
    if (news.length === 0) return;
    this.#lastNewsMs = this.#node.now();
    if (this.#choice.isSelf) {
      this.#hub.add(news, this.#node.id);
      if (this.#epochMs === 0) this.#scatter();
    } else {
      this.#news.add(news);
      this.#gatherSoon();
    }
  }

  #gatherSoon(): void {
    if (this.#gathering !== undefined || !this.#news.isWaiting) return;
    const nowMs = this.#node.now();
    const dueMs = this.#deadline.next(nowMs);
    this.#gathering = this.#node.after(dueMs - nowMs, () => {
      this.#gathering = undefined;
      this.#gather(dueMs);
      this.#gatherSoon();
    });
  }

  /** The deadline has changed. */
  #gatherAnew(): void {
    this.#gathering?.();
    this.#gathering = undefined;
    this.#gatherSoon();
  }

  #gather(dueMs: number): void {
    if (!this.#news.isWaiting) return;
    const isSoon = this.#isSearching || this.#deadline.isKnown;
    const batch = this.#news.take(this.#node.now(), isSoon ? 0 : this.#epochMs, dueMs);
    this.#sendBatches([batch], this.#isSearching);
  }

  #sendBatches(batches: readonly Batch[], again: boolean): void {
    const ids = batches.map(({ id }) => id);
    const news = batches.flatMap((batch) => batch.news);
    const gather = { type: "gather", batches: ids, news, ...(again ? { again } : {}) };
    this.#send(this.#choice.current, gather);
  }

  #receiveGather(from: string, { batches, news, again }: Gather): void {
    const nowMs = this.#node.now();
    const fresh = this.#elements.add(news);
    this.#hub.add(fresh, from);
    this.#hub.owe(from, batches, nowMs);
    if (again === true) {
      const got = this.#hub.acknowledge(from, nowMs);
      const number = this.#hub.numberOf(from);
      this.#send(from, { type: "got", generation: this.#generation, number, got });
    }
    if (fresh.length === 0) return;
    this.#lastNewsMs = nowMs;
    // Other nodes use another hub.
    if (!this.#choice.isSelf) this.#sendToHub(fresh);
    if (this.#epochMs === 0) this.#scatter();
    const missed = this.#choice.isSelf ? this.#late.next(nowMs) : undefined;
    if (missed !== undefined) this.#node.after(missed.waitMs, () => this.#scatter(missed.endMs));
  }

  #scatter(meantMs: number = this.#node.now()): void {
    if (!this.#hub.hasNews) return;
    for (const { to, isAwaited, ...message } of this.#hub.scatter(meantMs)) {
      this.#send(to, { type: "scatter", generation: this.#generation, ...message });
      if (isAwaited && this.#isSole) this.#repairs.trust(to);
    }
    this.#isResponsible = true;
    this.#lastNewsMs = this.#node.now();
  }

  #receiveScatter(hub: string, { generation, number, news, got }: ScatterMessage): void {
    const nowMs = this.#node.now();
    if (this.#elements.add(news).length > 0) {
      this.#lastNewsMs = nowMs;
      this.#isSole = false;
    }
    const wasAwaited = this.#receiveGot(hub, got, true);
    if (this.#choice.observe(hub, nowMs, this.#news.isDoubtful)) this.#turn();
    if (this.#heard.hasGap(hub, generation, number, true)) this.#missed(hub);
    // The hub knows that this node would have noticed if the message had not come.
    if (wasAwaited && !this.#isMissing) this.#shown = this.#state;
  }

  /** A message of the hub did not arrive. */
  #missed(hub: string): void {
    this.#isMissing = true;
    this.#repairs.begin(hub, this.#node.now(), TALKS_MAX);
  }

  #receiveAcknowledgement(hub: string, { generation, number, got }: Acknowledgement): void {
    this.#receiveGot(hub, got, false);
    if (this.#heard.hasGap(hub, generation, number, false)) this.#missed(hub);
  }

  /**
   * @param isTimely Whether the hub answered within its usual time.
   * @returns Whether this node was waiting for it.
   */
  #receiveGot(hub: string, got: readonly Got[], isTimely: boolean): boolean {
    const nowMs = this.#node.now();
    let wasAwaited = false;
    for (const [id, waitedMs] of got) {
      const acknowledged = this.#news.acknowledge(id);
      if (acknowledged === undefined) continue;
      const { meantMs, sentMs, isAgain } = acknowledged;
      if (hub !== this.#choice.current) continue;
      wasAwaited = true;
      this.#choice.answered();
      this.#isSearching = false;
      if (isAgain) continue;
      this.#news.learn(nowMs - sentMs - waitedMs);
      if (!isTimely) continue;
      const wasKnown = this.#deadline.isKnown;
      this.#deadline.learn(meantMs, waitedMs);
      if (!wasKnown) this.#gatherAnew();
    }
    return wasAwaited;
  }

  #receiveRepair(from: string, talk: Talk): void {
    const nowMs = this.#node.now();
    const learned = this.#repairs.receive(from, talk, nowMs);
    if (from !== this.#choice.current) this.#sendToHub(learned);
    else if (this.#repairs.isEqual(from)) this.#isMissing = false;
  }

  /** There is another hub. */
  #turn(): void {
    const { current, isSelf } = this.#choice;
    const news = this.#news.takeAll();
    this.#deadline.forget();
    this.#gatherAnew();
    this.#isMissing = !isSelf;
    if (isSelf) this.#isResponsible = true;
    else this.#repairs.begin(current, this.#node.now(), TALKS_MAX);
    this.#sendToHub(news);
  }

  #giveUpHub(): void {
    this.#choice.giveUp(this.#node.now(), () => this.#node.random());
    this.#isSearching = !this.#choice.isSelf;
    this.#turn();
  }

  /** Handles timeouts. */
  #look(): void {
    const nowMs = this.#node.now();
    const overdue = this.#news.overdue(nowMs);
    if (overdue.kind === "again") this.#sendBatches(overdue.batches, true);
    else if (overdue.kind === "given-up") this.#giveUpHub();
    // When all goes well the next epoch may bring news. Else there is something to be mended.
    const isWell = this.#choice.isSelf ? this.#isSole : !this.#isMissing;
    const quietMs = nowMs - this.#lastNewsMs - (isWell ? this.#epochMs : 0);
    if (quietMs < QUIET_MS || !this.#news.isSettled) this.#repairs.rest();
    else this.#settle(quietMs);
    if (this.#repairs.sweep(nowMs).includes(this.#choice.current)) this.#giveUpHub();
  }

  /** There is no more news: checks whether all nodes hold the same elements. */
  #settle(quietMs: number): void {
    const { current, isSelf, isDeputy } = this.#choice;
    const nowMs = this.#node.now();
    // A dead hub must be detected.
    const mustBeSure = this.#isMissing || isDeputy;
    if (!isSelf && mustBeSure && !this.#repairs.isEqual(current))
      this.#repairs.begin(current, nowMs, TALKS_MAX);
    else if (!isSelf && this.#shown !== this.#state) this.#repairs.show(current, nowMs);
    this.#shown = this.#state;
    if (!(isSelf || this.#isResponsible) || quietMs < HUB_QUIET_MS) return;
    const others = this.#node.peers.filter((peer) => !this.#repairs.isEqual(peer));
    for (const peer of others) this.#repairs.begin(peer, nowMs, Infinity);
    if (others.length > 0) return;
    this.#isResponsible = false;
    this.#isSole = true;
  }

  /** The hub and the state that it must confirm. */
  get #state(): string {
    return `${this.#choice.current} ${this.#elements.digest}`;
  }
}

const OK: Content = { type: "broadcast_ok" };
