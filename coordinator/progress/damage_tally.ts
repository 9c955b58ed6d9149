/**
 * Collects what has disturbed a run although the user did not ask for it.
 *
 * @module
 */
import type { EventCause, HearsayEvent } from "../../lib/events.ts";
import { formatDuration, formatList, pluralize } from "../../lib/format.ts";
import type { Damage } from "../../lib/gossip/result.ts";

/** The occurrences of one cause, from the start of the first to the end of the last. */
interface Incident {
  readonly cause: EventCause;
  readonly reason: string;
  readonly names: Set<string>;
  fromMs: number;
  untilMs: number;
  longestMs: number;
  count: number;
}

type Wording = (parts: Record<"who" | "was" | "reason" | "time" | "messages", string>) => string;

/** The causes that are damage. The user has asked for the others, or they follow from load. */
const DAMAGE: Partial<Record<EventCause, [Damage["kind"], Wording]>> = {
  "redis-silent": ["outage", ({ time }) => `Redis did not answer for ${time}`],
  "redis-refused": ["outage", ({ reason }) => `Redis refused commands: ${reason}`],
  "redis-closed": ["outage", () => "the connection to Redis was lost"],
  unreachable: ["outage", ({ messages }) => `Redis did not confirm ${messages}`],
  suspended: ["stall", ({ who, was, time }) => `${who} ${was} suspended for ${time}`],
  "out-of-memory": ["death", ({ who }) => `${who} ran out of memory`],
  signal: ["death", ({ who, was, reason }) => `${who} ${was} killed by ${reason}`],
  error: ["death", ({ who, reason }) => `${who} crashed: ${reason}`],
  frozen: ["death", ({ who, was }) => `${who} froze and ${was} killed`],
  "host-gone": ["death", ({ who }) => `the host of ${who} was lost`],
  "host-stopped": ["death", ({ who }) => `the host of ${who} was stopped`],
  moved: ["death", ({ who, was }) => `${who} ${was} moved to balance the hosts`],
  replaced: ["death", ({ who, was }) => `${who} ${was} replaced by a new process`],
  "ticks-paused": ["stall", ({ who }) => `the tick queue of ${who} was paused`],
  "ticks-deleted": ["interference", ({ who }) => `the tick queue of ${who} was deleted`],
  "inbox-overwritten": ["interference", ({ who }) => `the inbox of ${who} was overwritten`],
  "inbox-deleted": ["interference", ({ who }) => `the inbox of ${who} was deleted`],
  "inbox-garbage": ["interference", ({ who }) => `the inbox of ${who} had foreign entries`],
};

/** Limit on distinct incidents, as each crash may have another error. It exceeds a screen. */
const INCIDENTS_MAX = 50;

/** After Redis has failed a command, BullMQ pauses before it retries, so the first ticks may be late. */
const RECOVERY_MS = 2000;

export class DamageTally {
  readonly #incidents = new Map<string, Incident>();
  #fromMs = Infinity;
  #untilMs = Infinity;

  /** The damage between time zero and the end, with causes ahead of their consequences. */
  get entries(): Damage[] {
    const causes = Object.keys(DAMAGE);
    const incidents = [...this.#incidents.values()].sort(
      (a, b) => causes.indexOf(a.cause) - causes.indexOf(b.cause),
    );
    return incidents.flatMap((incident) => {
      const { cause, reason, names, fromMs, untilMs, longestMs, count } = incident;
      const afterMs = cause === "redis-refused" || cause === "redis-closed" ? RECOVERY_MS : 0;
      const [kind, describe] = DAMAGE[cause]!;
      // An outage can hide time zero from the coordinator until the end.
      const hidesStart = kind === "outage" && this.#fromMs > this.#untilMs;
      const isEarly = untilMs + afterMs < this.#fromMs && !hidesStart;
      if (isEarly || fromMs > this.#untilMs || names.size === 0) return [];
      const who = formatList([...names].sort(new Intl.Collator("en", { numeric: true }).compare));
      const time = formatDuration(Math.round(longestMs / 1000) * 1000);
      const was = names.size > 1 ? "were" : "was";
      const messages = pluralize(count, "message");
      return { kind, what: describe({ who, was, reason, time, messages }) };
    });
  }

  /** Records that gossip had begun, or had ended, by the given time. */
  mark(point: "begun" | "ended", atMs: number): void {
    if (point === "begun") this.#fromMs = Math.min(this.#fromMs, atMs);
    else this.#untilMs = Math.min(this.#untilMs, atMs);
  }

  /** @param reportedAtMs The time of the latest earlier event from the same process. */
  apply(event: HearsayEvent, reportedAtMs = 0): void {
    const { kind, robot, host, cause, peers } = event;
    const atMs = event.atMs ?? 0;
    if (kind === "ticked" || kind === "sent") this.mark("begun", atMs);
    if (kind === "written") this.mark("ended", atMs);
    if (kind === "returned") this.#incidents.get("false host-gone ")?.names.delete(robot);
    if (!cause || !DAMAGE[cause]) return;
    const durationMs = event.durationMs ?? 0;
    const fromMs = cause === "host-gone" ? reportedAtMs : atMs - durationMs;
    if (fromMs > this.#untilMs) return;
    const reason = ["signal", "error", "redis-refused"].includes(cause) ? event.reason! : "";
    // A robot that failed while the run was loading must not be named with those that died later.
    const key = `${this.#fromMs > atMs} ${cause} ${reason}`;
    if (!this.#incidents.has(key) && this.#incidents.size >= INCIDENTS_MAX) return;
    const empty = { names: new Set<string>(), fromMs, untilMs: atMs, longestMs: 0, count: 0 };
    const incident = this.#incidents.getOrInsert(key, { cause, reason, ...empty });
    for (const name of peers?.length ? peers : [robot || `host ${host}`]) incident.names.add(name);
    incident.untilMs = Math.max(incident.untilMs, atMs);
    incident.longestMs = Math.max(incident.longestMs, durationMs);
    incident.count += event.count ?? 1;
  }
}
