/**
 * JSON state format of `/state` and JSON peers:
 * `{"alice":{"score":100,"timestamp":1696012345000000000}}`. It is serialized by hand because the built-in `JSON`
 * would round nanosecond timestamps.
 *
 * @module
 */
import { isObject, isInteger, parseJson, stringifyJson } from "../../../lib/json.ts";
import type { Json } from "../../../mesh/values.ts";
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
  readonly players: readonly (readonly [id: string, entry: TimedScore])[];
  /** Ids of players skipped because the id is invalid or the score or timestamp is out of range. */
  readonly leftOut: string[];
}

/** Parses a state object. Returns `undefined` if it is malformed. */
export function parseState(text: string): ParsedState | undefined {
  const players: [string, TimedScore][] = [];
  const leftOut: string[] = [];
  for (const [id, value] of entriesOf(text) ?? [["", undefined] as const]) {
    if (!isObject(value)) return undefined;
    const { score, timestamp } = value;
    if (!isInteger(score) || !isInteger(timestamp) || timestamp < 0) return undefined;
    if (isPlayerId(id) && Number.isSafeInteger(score) && timestamp <= TIMESTAMP_MAX)
      players.push([id, { score: score as number, ...timeOf(String(timestamp)) }]);
    else leftOut.push(id);
  }
  return { players, leftOut };
}

function entriesOf(text: string): [string, unknown][] | undefined {
  try {
    const value = parseJson(text);
    return isObject(value) ? Object.entries(value) : undefined;
  } catch {
    return undefined;
  }
}
