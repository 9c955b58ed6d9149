/**
 * Reads and writes the Redis streams that hold a run's events and quarantined messages, and writes
 * the log, which repeats the main events as text for redis-cli.
 *
 * @module
 */
import type { RedisValue } from "ioredis";
import type { Attempt } from "./attempt.ts";
import { primaryOf, type RedisClient, KEY_TTL_MS } from "../../redis/client.ts";
import {
  decodeEvent,
  describeShown,
  encodeEvent,
  type EventKind,
  type HearsayEvent,
} from "../../lib/events.ts";
import { pluralize, ranges } from "../../lib/format.ts";
import type { RobotId } from "../../lib/ids.ts";
import { indexesOf } from "../../lib/knowledge.ts";
import type { StreamEntry } from "../transport/stream_entry.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { execAll } from "../../redis/pipeline.ts";
import { runScript } from "../../redis/script.ts";
import type { RunKeys } from "./keys.ts";
import { entryTimeMs, RedisClock } from "../../redis/redis_clock.ts";
import { groupSize } from "./robot_groups.ts";
import { nextEntries } from "./scan_stream.ts";
import { describeObservedRound, observedUpdateOf } from "../../lib/gossip/observed_event.ts";

/** Maximum length of the event stream: enough for a typical run, and about 25 MB at most. */
const EVENTS_MAX = 100_000;

/**
 * Maximum number of bytes stored for each quarantined message. This is enough to identify the
 * message and limits the stream to about 40 MB.
 */
const EVIDENCE_BYTES_MAX = 4096;

const QUARANTINE_MAX = 10_000;

/** Maximum length of an event's `text`. The `body` field always has the full reason. */
const TEXT_LENGTH_MAX = 300;

/** The events in the log. Counters and routine steps are omitted, because they would bury these. */
const LOGGED_KINDS: ReadonlySet<string> = new Set<EventKind>([
  "started",
  "merged",
  "converged",
  "winner",
  "written",
  "died",
  "disturbed",
  "removed",
  "crashed",
  "returned",
  "hindered",
  "stuck",
  "observed",
  "warning",
  "invariant-violated",
]);

/** Number of lines that the log keeps: all of a run with 100 processes, and a few megabytes at most. */
const LOG_LINES_MAX = 10_000;

/** A Lua function that appends an event, given the attempt's ID and the event's {@linkcode entryOf}. */
export const APPEND_FUNCTION = `
local function append(key, attempt, kind, robot, count, text, body)
  redis.call('XADD', key, 'MAXLEN', '~', ${EVENTS_MAX}, '*',
    'kind', kind, 'robot', robot, 'count', count, 'text', text, 'run', attempt, 'body', body)
end`;

/**
 * Appends events, and their lines to the log unless they are from an earlier attempt, which may have
 * had its own winner. Redis or a proxy could refuse only a part of a pipeline, and a retry would then
 * repeat the other events. KEYS: the events, the log and the run. ARGV: the attempt's ID, if known,
 * and six values for each event.
 */
const APPEND_SCRIPT = `${APPEND_FUNCTION}
local lines = {}
for i = 2, #ARGV, 6 do
  local kind, robot, count, text, body, isLogged = unpack(ARGV, i, i + 5)
  append(KEYS[1], ARGV[1], kind, robot, count, text, body)
  if isLogged == '1' then lines[#lines + 1] = text end
end
redis.call('PEXPIRE', KEYS[1], ${KEY_TTL_MS})
if #lines == 0 or (ARGV[1] ~= '' and redis.pcall('HGET', KEYS[3], 'id') ~= ARGV[1]) then return end
for _, line in ipairs(lines) do redis.pcall('RPUSH', KEYS[2], line) end
redis.pcall('LTRIM', KEYS[2], -${LOG_LINES_MAX}, -1)
redis.call('PEXPIRE', KEYS[2], ${KEY_TTL_MS})`;

/** The facts about a run on which the text of its events depends. */
interface EventWording {
  readonly pieceName: string;
  readonly hasWords: boolean;
  readonly hasWinner: boolean;
}

type EventOrigin = Pick<Attempt, "id" | "clock"> & Partial<EventWording>;

/**
 * Appends events in order. Their timestamps must come from {@linkcode monotonicNowMs}.
 *
 * @param attempt Its ID lets readers tell these events from those of another attempt or run. Its
 *   clock dates them. Without it, their times include the delay until Redis has stored them.
 */
export async function appendEvents(
  redis: RedisClient,
  keys: RunKeys,
  events: readonly HearsayEvent[],
  attempt?: EventOrigin,
): Promise<void> {
  if (events.length === 0) return;
  const nowMs = monotonicNowMs();
  const values = events.flatMap((event) => [
    ...entryOf(event, attempt, nowMs),
    Number(LOGGED_KINDS.has(event.kind)),
  ]);
  await runScript(
    redis,
    APPEND_SCRIPT,
    [keys.events, keys.log, keys.run],
    [attempt?.id ?? "", ...values],
  );
}

/** Returns the values of an event's stream entry, which must be sent at `nowMs`. */
export function entryOf(
  event: HearsayEvent,
  attempt: EventOrigin | undefined,
  nowMs: number,
): RedisValue[] {
  const offsetMs = attempt?.clock.offsetMs;
  const sentAtMs = offsetMs === undefined ? null : nowMs - offsetMs;
  const body = Buffer.from(encodeEvent({ ...event, sentAtMs }, nowMs));
  return [event.kind, event.robot, event.count ?? 1, eventText(event, attempt), body];
}

export interface Quarantined {
  readonly robot: RobotId;
  readonly reason: string;
  /** Entry ID of the message in the robot's inbox. */
  readonly source: string;
  readonly evidence: Uint8Array;
}

export async function quarantine(
  redis: RedisClient,
  keys: RunKeys,
  message: Quarantined,
): Promise<void> {
  const { robot, reason, source, evidence } = message;
  const fields = ["robot", robot, "reason", reason, "source", source] as const;
  const body = Buffer.from(evidence.subarray(0, EVIDENCE_BYTES_MAX));
  const steps = redis
    .pipeline()
    .xadd(keys.quarantine, "MAXLEN", "~", QUARANTINE_MAX, "*", ...fields, "body", body);
  await execAll(steps.pexpire(keys.quarantine, KEY_TTL_MS));
}

/**
 * Reads a run's events in order, starting with the oldest retained one. Timestamps are converted to
 * the local {@linkcode monotonicNowMs} clock.
 */
export class EventReader {
  readonly #redis: RedisClient;
  readonly #keys: RunKeys;
  readonly #run: { readonly id: string | undefined } | undefined;
  readonly #clock: RedisClock;
  #lastId = "0-0";

  /**
   * @param redis A dedicated client for blocking reads.
   * @param run The run's store. If given, the events of other attempts and runs are skipped.
   */
  constructor(redis: RedisClient, keys: RunKeys, run?: Pick<Attempt, "id" | "clock">) {
    this.#clock = run?.clock ?? new RedisClock();
    this.#run = run;
    this.#redis = redis;
    this.#keys = keys;
  }

  /** Returns the next events, or an empty array if none arrive within `blockMs`. */
  async read(blockMs: number): Promise<HearsayEvent[]> {
    if (this.#clock.offsetMs === undefined)
      await this.#clock.read(primaryOf(this.#redis, this.#keys.events));
    const after = new Map([[this.#keys.events, this.#lastId]]);
    const [[, entries] = ["", []]] = await nextEntries(this.#redis, after, blockMs);
    const own = entries.filter((entry) => entry.isOfRun(this.#run?.id));
    this.#lastId = entries.at(-1)?.id ?? this.#lastId;
    return own.flatMap((entry) => eventOf(entry, this.#clock.offsetMs) ?? []);
  }
}

/**
 * Decodes a stream entry, or returns `undefined` if it is not a valid event.
 *
 * @param offsetMs See {@linkcode RedisClock.offsetMs}.
 */
export function eventOf({ id, body }: StreamEntry, offsetMs = 0): HearsayEvent | undefined {
  const event = body && decodeEvent(body, offsetMs);
  if (event === undefined) return undefined;
  event.atMs! += event.sentAtMs || entryTimeMs(id);
  delete event.sentAtMs;
  return event;
}

/** Describes an event to people who read the stream. The text has no words of the secret. */
function eventText(event: HearsayEvent, wording: Partial<EventWording> = {}): string {
  const { pieceName: unit = "word", hasWords = true, hasWinner = true } = wording;
  const { known, total } = event;
  const average = groupSize(event.robot) > 1 ? " on average" : "";
  const progress = total ? ` (has ${known ?? 0} of ${total} ${unit}s${average})` : "";
  const text = sentenceOf(event, unit, hasWinner) + (hasWords ? progress + indexesText(event) : "");
  return text.length > TEXT_LENGTH_MAX ? `${text.slice(0, TEXT_LENGTH_MAX)}...` : text;
}

/** Lists the indexes of the words that a robot has learned or starts with. Groups report none. */
function indexesText({ learned }: HearsayEvent): string {
  const indexes = indexesOf(learned);
  if (indexes.length === 0) return "";
  const rest = indexes.length < (learned?.count ?? 0) ? ",..." : "";
  return `: ${ranges(indexes, TEXT_LENGTH_MAX)}${rest}`;
}

function sentenceOf(event: HearsayEvent, unit: string, hasWinner: boolean): string {
  const { kind, robot, host, reason } = event;
  const subject = robot || (host ? `host ${host}` : "the run");
  const update = observedUpdateOf(event);
  if (update !== undefined) return describeObservedRound(update.row);
  // The reason of this event is the plan as JSON, which is meant for programs.
  if (kind === "planned") return `${subject} has a new fault plan`;
  if (kind === "crashed") return `${pluralize(event.count ?? 1, "robot")} crashed for good`;
  if (kind === "warning") return `warning: ${subject}: ${reason}`;
  if (kind === "hindered" && reason) return `${subject} ${reason}`;
  const cause = kind === "disturbed" || (kind === "died" && !reason) ? event.cause : "";
  const details = [cause, reason, event.remedy].filter(Boolean).join("; ");
  return `${subject} ${predicateOf(event, unit, hasWinner)}${details && `: ${details}`}`;
}

function predicateOf(
  { kind, robot, count, peers, cause, reason, file, messageName, appearances }: HearsayEvent,
  unit: string,
  hasWinner: boolean,
): string {
  const counted = (noun: string, preposition = "to"): string =>
    pluralize(count ?? 1, noun) + (peers?.length ? ` ${preposition} ${peers.join(", ")}` : "");
  switch (kind) {
    case "sent":
      return `sent ${counted(messageName ? `${messageName} message` : "message")}`;
    case "lost":
    case "duplicated":
    case "delayed":
    case "reordered":
    case "corrupted":
    case "truncated":
      return `${kind} ${counted("message")}`;
    case "received":
    case "quarantined":
      return `${kind} ${counted("message", "from")}`;
    case "rejected":
      return `could not deliver ${counted("message")}`;
    case "merged":
      if (peers?.[0] === robot) return `published ${pluralize(count ?? 1, unit)}`;
      return `learned ${counted(unit, "from")}`;
    case "ticked":
      return `ran ${counted("gossip round")}`;
    case "converged":
      return groupSize(robot) > 1
        ? `has ${counted("more complete robot")}`
        : hasWinner
          ? "completed the secret"
          : `knows every ${unit}`;
    case "quiescent":
      return "finished its quiet period";
    case "winner":
      return "won";
    case "written":
      return `wrote ${file?.path || "the result"}`;
    case "invariant-violated":
      return "found an invariant violation";
    case "shown":
      return `shows: ${describeShown(appearances)}`;
    case "removed":
      return "has left the run";
    case "disturbed":
      return "noticed a disturbance";
    case "faulted":
      return cause === "missed" ? "was down or paused, and missed a fault" : "was hit by a fault";
    case "stuck":
      if (cause === "no-progress") return "makes no progress";
      return reason ? "cannot finish" : "can finish again";
    default:
      return kind;
  }
}
