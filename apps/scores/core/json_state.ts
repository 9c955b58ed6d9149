/**
 * JSON state format of `/state` and JSON peers:
 * `{"alice":{"score":100,"timestamp":1696012345000000000}}`. It is serialized by hand because the built-in `JSON`
 * would round nanosecond timestamps.
 *
 * @module
 */
import { isObject, isInteger, stringifyJson, tryParseJson } from "../../../lib/json.ts";
import type { Json } from "../../../mesh/mod.ts";
import { digitsOf, isPlayerId, type Player, type TimedScore, timeOf } from "./player.ts";

/**
 * Latest accepted timestamp in nanoseconds (year 2255). Some peers store timestamps as int64. This
 * limit is below the int64 maximum so that a later write can still get a higher timestamp.
 */
const TIMESTAMP_MAX = 9n * 10n ** 18n;

/**
 * Number of players serialized per chunk. It balances throughput against blocking the event loop.
 */
const CHUNK_PLAYERS = 1000;

/**
 * Number of characters of a state object that are parsed at once, which is also the maximum length
 * of one player's entry. Converting a long number takes more than linear time.
 */
export const SLICE_LENGTH = 16 * 1024;

/** Serializes players as a state object, in chunks. */
export function* stateChunks(players: Iterable<Player>): Generator<string> {
  let chunk = "{";
  let count = 0;
  for (const player of players) {
    chunk += (count > 0 ? "," : "") + formatEntry(player);
    count += 1;
    if (count % CHUNK_PLAYERS > 0) continue;
    yield chunk;
    chunk = "";
  }
  yield `${chunk}}\n`;
}

/** Serializes a state object that contains one player. */
export function stateOf(player: Player): string {
  return `{${formatEntry(player)}}\n`;
}

function formatEntry(player: Player): string {
  const { id, score } = player;
  return `${JSON.stringify(id)}:{"score":${score},"timestamp":${digitsOf(player)}}`;
}

/** Serializes a leaderboard entry. @param rank One-based rank. */
export function playerText(player: Player, rank: number, metadata: Json | undefined): string {
  const { id, score } = player;
  const more = metadata === undefined ? "" : `,"metadata":${stringifyJson(metadata)}`;
  return `{"rank":${rank},"id":${JSON.stringify(id)},"score":${score},"timestamp":${digitsOf(player)}${more}}`;
}

export interface ParsedState {
  readonly players: (readonly [id: string, entry: TimedScore])[];
  /** Ids of players skipped because the id is invalid or the score or timestamp is out of range. */
  readonly leftOut: string[];
  /** Number of players by the composed form of their id. */
  readonly spellingCounts: Map<string, number>;
}

/**
 * Parses a state object, and pauses after each slice so that the caller can serve other requests.
 * Returns `undefined` if it is malformed.
 */
export function* parseState(text: string): Generator<void, ParsedState | undefined> {
  const state: ParsedState = { players: [], leftOut: [], spellingCounts: new Map() };
  const object = text.trim();
  if (!object.startsWith("{") || !object.endsWith("}")) return undefined;
  const fields = object.slice(1, -1);
  for (let start = 0; ;) {
    const end = sliceEnd(fields, start);
    const entries = end === undefined ? undefined : entriesOf(`{${fields.slice(start, end)}}`);
    // An empty slice next to a comma would hide a syntax error.
    if (entries === undefined || (entries.length === 0 && end! - start < fields.length))
      return undefined;
    if (!entries.every(([id, value]) => addEntry(state, id, value))) return undefined;
    if (end === fields.length) return state;
    start = end! + 1;
    yield;
  }
}

/**
 * Returns the end of the slice that begins at `start`: the end of `fields` or the last comma between
 * two fields. Returns `undefined` if the first field is too long.
 */
function sliceEnd(fields: string, start: number): number | undefined {
  if (fields.length - start <= SLICE_LENGTH) return fields.length;
  let depth = 0;
  let isInString = false;
  let end: number | undefined;
  for (let at = start; at <= start + SLICE_LENGTH; at++) {
    const character = fields[at];
    if (character === '"') isInString = !isInString;
    else if (isInString) at += Number(character === "\\");
    else if (character === "{" || character === "[") depth += 1;
    else if (character === "}" || character === "]") depth -= 1;
    else if (character === "," && depth === 0) end = at;
  }
  return end;
}

/** Adds one field of a state object to `state`. Returns false if it is malformed. */
function addEntry(state: ParsedState, id: string, value: unknown): boolean {
  const { players, leftOut, spellingCounts } = state;
  if (!isObject(value)) return false;
  const { score, timestamp } = value;
  if (!isInteger(score) || !isInteger(timestamp) || timestamp < 0) return false;
  if (isPlayerId(id) && Number.isSafeInteger(score) && timestamp <= TIMESTAMP_MAX) {
    players.push([id, { score: score as number, ...timeOf(String(timestamp)) }]);
    const composed = id.normalize();
    spellingCounts.set(composed, (spellingCounts.get(composed) ?? 0) + 1);
  } else leftOut.push(id);
  return true;
}

function entriesOf(text: string): [string, unknown][] | undefined {
  const value = tryParseJson(text);
  return isObject(value) ? Object.entries(value) : undefined;
}
