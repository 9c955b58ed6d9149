/**
 * A run that goes on, for those who watch it: what is reported becomes blocks for the player, and figures for
 * Prometheus.
 *
 * @module
 */
import { networkOf, type NetworkFaults } from "../../../robots/faults/network_rules.ts";
import { monotonicNowMs } from "../../../robots/platform/clock.ts";
import type { HearsayEvent } from "../../../robots/runtime/events.ts";
import { EventRecording, type EventRecordingOptions } from "../../ui/recording/event_recording.ts";
import { RunTally } from "../observe/run_tally.ts";
import type { RunFacts } from "../../ui/web/client/run.ts";
import type { LiveFeed } from "../../ui/web/live_feed.ts";

/** Robots report five times a second: so late reports still come in their order. */
const LATE_MS = 500;

const FLUSH_MS = 100;

/** Somebody reports several times a second. */
const SILENCE_MS = 5000;

export interface LiveRunOptions extends EventRecordingOptions {
  readonly feed: LiveFeed;
  readonly title: string;
  /** What is known now. */
  readonly facts: (recording: EventRecording) => Omit<RunFacts, "nodes">;
}

/** What is sent at the beginning, and when robots join. */
export interface LiveFacts {
  readonly title: string;
  readonly facts: RunFacts;
  /** Whether what was sent before is to be forgotten. */
  readonly isFresh: boolean;
  /** What goes wrong everywhere. */
  readonly network: NetworkFaults;
}

export class LiveRun {
  readonly tally: RunTally;
  readonly #options: LiveRunOptions;
  readonly #recording: EventRecording;
  readonly #timer: NodeJS.Timeout;
  /** What the facts depend on, as it was when they were said. */
  #said: readonly unknown[] = [];
  #ending: string | undefined;
  #heardMs = monotonicNowMs();
  #isSilent = false;
  /** Since when what happened is still known. */
  #knownFromMs: number;

  constructor(options: LiveRunOptions) {
    this.#options = options;
    this.#recording = new EventRecording(options);
    this.tally = new RunTally(options.names);
    this.#knownFromMs = options.startedAtMs;
    this.#sayFacts(true, monotonicNowMs() - LATE_MS);
    this.#timer = setInterval(() => this.#flush(monotonicNowMs() - LATE_MS), FLUSH_MS).unref();
  }

  /** How it has ended, if it has. */
  get ending(): string | undefined {
    return this.#ending;
  }

  heard(event: HearsayEvent): void {
    this.#heardMs = monotonicNowMs();
    this.#recording.apply(event);
    this.tally.apply(event);
  }

  /** Nothing more will come. */
  end(how: string): void {
    if (this.#ending !== undefined) return;
    this.#ending = how;
    clearInterval(this.#timer);
    this.#flush(monotonicNowMs());
    this.#options.feed.say("over", how);
  }

  #flush(untilMs: number): void {
    const { feed, startedAtMs } = this.#options;
    if (untilMs < startedAtMs) return;
    if (feed.isFull || this.#recording.isCutShort) {
      feed.forget();
      this.#recording.restart(untilMs);
      this.#knownFromMs = untilMs;
      this.#sayFacts(true, untilMs);
    }
    const block = this.#recording.take(untilMs);
    // Blocks name robots by their places.
    if (this.#sayings().some((each, i) => each !== this.#said[i])) this.#sayFacts(false, untilMs);
    const { messages, restarts } = this.tally;
    const figures = { sent: messages.sent, lost: messages.lost, restarts };
    feed.say("block", { untilS: (untilMs - startedAtMs) / 1000, block, figures });
    const isSilent = monotonicNowMs() - this.#heardMs > SILENCE_MS;
    if (isSilent !== this.#isSilent) feed.say("silence", isSilent);
    this.#isSilent = isSilent;
  }

  #sayFacts(isFresh: boolean, untilMs: number): void {
    const { feed, title, facts, startedAtMs } = this.#options;
    const { names: nodes, plans } = this.#recording;
    this.#said = this.#sayings();
    const knownFromS = (this.#knownFromMs - startedAtMs) / 1000;
    const endS = Math.max(0, untilMs - startedAtMs) / 1000;
    const all = { ...facts(this.#recording), nodes, knownFromS, endS };
    const network = networkOf(plans.last);
    feed.say("facts", { title, facts: all, isFresh, network } satisfies LiveFacts);
  }

  #sayings(): readonly unknown[] {
    const { names, beganMs, plans } = this.#recording;
    return [names.length, beganMs, plans.last];
  }
}
