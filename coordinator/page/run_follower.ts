/**
 * Reads the events of one run from Redis and publishes them to the live page's feed.
 *
 * @module
 */
import { resolve } from "node:path";
import { pluralize } from "../../lib/format.ts";
import type { HearsayEvent } from "../../lib/events.ts";
import { pageSecret } from "../../ui/recording/word_records.ts";
import { retryFor, sleep } from "../../lib/platform/deadline.ts";
import type { EventReader } from "../../robots/redis/event_stream.ts";
import { groupNames } from "../../robots/redis/robot_groups.ts";
import { ignoreOutage } from "../../redis/errors.ts";
import type { RunDescription, RunStore } from "../../robots/redis/run_store.ts";
import { readGraph } from "../../robots/redis/stored_topology.ts";
import type { TopologyMetadata } from "../../ui/web/client/run.ts";
import { buildRealRunMetadata, topologyMetadata } from "../../ui/recording/run_metadata.ts";
import type { LiveFeed } from "../../ui/web/live_feed.ts";
import type { PageSecret } from "../../ui/web/client/panel_data.ts";
import { Liveness } from "../progress/liveness.ts";
import { LiveRun } from "./live_run.ts";
import { RedisProbe } from "./redis_probe.ts";
import { endingOf, storedVerdict } from "../results/run_facts.ts";
import { hasWinner } from "../../robots/protocols/choice.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";

const READ_MS = 100;

/** A reader has caught up once it gets events that are younger than this. */
const CURRENT_MS = 2000;

/** How long to try to read the words of the secret. After that, the page masks them. */
const PREVIEW_TIMEOUT_MS = 2000;

/**
 * How long to wait for the verdict after the run ends. A coordinator that was killed stores none.
 */
const FINAL_REPORTS_TIMEOUT_MS = 10_000;

/**
 * Number of event stream reads between polls of the run's state. Polling is needed because no event
 * is emitted when another process stops the run.
 */
const READS_PER_STATE_POLL = 10;

export interface RunFollowerOptions {
  readonly store: RunStore;
  readonly redisUrl: string;
  readonly reader: EventReader;
  readonly feed: LiveFeed;
  /** Local directory that will contain the run's report. */
  readonly directory: string | undefined;
  /** Called if another attempt has replaced the one that this follower reads, and it has stopped. */
  readonly onNextAttempt?: () => void;
}

/** Follows a run from construction until the run ends or the follower is closed. */
export class RunFollower {
  readonly #closing = new AbortController();
  readonly #finished: Promise<void>;
  readonly #options: RunFollowerOptions;
  #live: LiveRun | undefined;
  #topology: TopologyMetadata | undefined;
  #liveness: Liveness | undefined;
  /** The events read so far, until time zero is known. */
  #earlyEvents: HearsayEvent[] | undefined;
  #isPaused = false;
  #isSuperseded = false;
  #hasRead = false;
  /** Whether Redis has trimmed the event with the fault plan, and no later one has been read. */
  #lacksPlan = false;

  constructor(options: RunFollowerOptions) {
    this.#options = options;
    this.#finished = this.#follow().finally(() => {
      if (this.#isSuperseded && !this.#closing.signal.aborted) options.onNextAttempt?.();
    });
  }

  /** The run's state, or `undefined` until it has started. */
  get live(): LiveRun | undefined {
    return this.#live;
  }

  /** Stops reading. If the run has ended, publishes its remaining events and outcome first. */
  close(): Promise<void> {
    this.#closing.abort();
    return this.#finished;
  }

  async #follow(): Promise<void> {
    const { store, feed, directory, redisUrl } = this.#options;
    const started = await this.#waitForStart();
    if (started === undefined) return;
    const preview = await retryFor(PREVIEW_TIMEOUT_MS, () => store.preview()).catch(ignoreOutage);
    const secret = pageSecret(started.config.secret.wordCount, preview);
    const { config } = started;
    // The page says so if the edge list is unavailable, as in a run that ended before its upload.
    const graph = await readGraph(store, config).catch(() => undefined);
    this.#topology = topologyMetadata(
      config.topology,
      graph,
      groupNames(config).length,
      config.protocol.isOverlay,
    );
    this.#show(started, secret);
    const probe = new RedisProbe(redisUrl, store, started.config, feed, () =>
      this.#live?.onTicksPaused(),
    );
    const ended = await this.#forwardEvents(secret);
    await probe.close();
    const live = this.#live!;
    if (ended === undefined) return live.close();
    const verdict = storedVerdict(ended, live.tally);
    const report = directory ? `; the full report is in ${resolve(directory, "report.html")}` : "";
    live.end(verdict.answer + report, {
      ending: endingOf(ended.end!, live.tally),
      verdict,
      totals: ended.totals,
    });
  }

  /** Shows the run from its start. The end of a pause and time zero both move the start. */
  #show(
    { config, startedAtMs, startup, end, isPaused = false, lostAttempts = [] }: RunDescription,
    secret: PageSecret,
  ): void {
    const { store, feed } = this.#options;
    this.#live?.close();
    feed.clearHistory();
    this.#live = new LiveRun({
      feed,
      title: `${store.run}: ${pluralize(config.robots, "robot")}, seed ${config.seed}${lostAttempts.length > 0 ? `, attempt ${lostAttempts.length + 1}` : ""}`,
      names: groupNames(config),
      layout: config,
      gossipMs: config.gossipMs,
      startedAtMs,
      isPaused,
      isWaiting: startup === undefined,
      hasEnded: end !== undefined,
      secret: hasWinner(config) ? secret : undefined,
      metadata: (recording) =>
        buildRealRunMetadata(config, recording, config.timeoutMs, this.#topology),
    });
    this.#liveness = new Liveness(store, this.#live.tally);
    for (const event of this.#earlyEvents ?? []) this.#live.onEvent(event);
    this.#earlyEvents = startup ? undefined : (this.#earlyEvents ?? []);
    this.#isPaused = isPaused;
  }

  /** Forwards events until the run ends, and describes it. Returns `undefined` if the follower closes. */
  async #forwardEvents(secret: PageSecret): Promise<RunDescription | undefined> {
    const { signal } = this.#closing;
    let description: RunDescription | undefined;
    for (let turn = 0; ; turn++) {
      await this.#read();
      const isWaiting = this.#earlyEvents !== undefined;
      if (turn % READS_PER_STATE_POLL > 0 && !signal.aborted && !isWaiting) continue;
      description = await this.#describe();
      if (
        isWaiting &&
        description &&
        (description.startup || description.isPaused !== this.#isPaused)
      )
        this.#show(description, secret);
      const verdict = description && (await this.#options.store.idle.verdict().catch(ignoreOutage));
      if (verdict !== undefined) this.#live!.onDieOut(verdict?.dieOut ?? null);
      if (description?.end) break;
      if (signal.aborted || this.#isSuperseded) return undefined;
      // The coordinator reports vanished robots too, but it may be dead itself.
      const events = await this.#liveness!.check().catch(ignoreOutage);
      for (const event of events ?? []) this.#live!.onEvent(event);
    }
    this.#live!.onEnded();
    const endMs = performance.now() + FINAL_REPORTS_TIMEOUT_MS;
    // The coordinator stores its verdict once it has read the robots' final events.
    for (let isLast = false; !isLast;) {
      isLast = description.isReported || signal.aborted || performance.now() >= endMs;
      while ((await this.#read()) > 0);
      const latest = await this.#describe();
      if (latest?.end) description = latest;
    }
    return description;
  }

  /** Waits until the secret has been distributed. Returns `undefined` if there is nothing to show. */
  async #waitForStart(): Promise<RunDescription | undefined> {
    while (!this.#closing.signal.aborted && !this.#isSuperseded) {
      const description = await this.#describe();
      if (description?.state === "running" || description?.end) return description;
      await sleep(READ_MS);
    }
    return undefined;
  }

  /** Reads the attempt and, if it is lost, looks for the next. Returns `undefined` in an outage. */
  async #describe(): Promise<RunDescription | undefined> {
    const { store } = this.#options;
    const description = await store.describe().catch(ignoreOutage);
    if (description?.state !== "lost") return description;
    const latest = await store.describeLatest().catch(ignoreOutage);
    this.#isSuperseded = latest !== undefined && latest.id !== store.id;
    return description;
  }

  /** Forwards the next events and returns their number. */
  async #read(): Promise<number> {
    // During a Redis outage the page simply receives no updates.
    const events = await this.#options.reader.read(READ_MS).catch(ignoreOutage);
    if (events === undefined) return sleep(READ_MS).then(() => 0);
    const [first] = events;
    // The first event of every run announces its fault plan.
    if (first && !this.#hasRead && first.kind !== "planned") {
      this.#live!.onTrimmed(first.atMs ?? 0);
      this.#lacksPlan = true;
    }
    this.#hasRead ||= first !== undefined;
    this.#lacksPlan &&= events.every(({ kind }) => kind !== "planned");
    for (const event of events) this.#live!.onEvent(event);
    this.#earlyEvents?.push(...events);
    const isCurrent = (events.at(-1)?.atMs ?? Infinity) > monotonicNowMs() - CURRENT_MS;
    if (this.#lacksPlan && isCurrent) await this.#readPlan();
    return events.length;
  }

  /** Shows the stored plan. No event has changed it, so it has applied to all that the page has. */
  async #readPlan(): Promise<void> {
    const stored = await this.#options.store.faults.get().catch(ignoreOutage);
    this.#lacksPlan = stored === undefined;
    if (stored?.plan)
      this.#live!.onEvent({ kind: "planned", robot: "", reason: JSON.stringify(stored.plan) });
  }
}
