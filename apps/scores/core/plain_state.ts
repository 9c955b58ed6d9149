/**
 * Players as JSON, built by hand because `JSON` would round the times. All of them are one object,
 * `{"alice":{"score":100,"timestamp":1696012345000000000}}`: what `/state` answers, and what nodes exchange that speak
 * nothing else.
 *
 * @module
 */
import { isObject, isWhole, parseJson, stringifyJson } from "../../../robots/engine/json.ts";
import type { Json } from "../../../robots/mesh/values.ts";
import { digitsOf, isPlayerId, type Player, type Standing, timeOf } from "./player.ts";

/** In nanoseconds, of the year 2255: such nodes hold times below 2^63, and later writes need room. */
const TIMESTAMP_MAX = 9n * 10n ** 18n;

/** Players in one piece: enough to be quick, and others get their turn in between. */
const PIECE_PLAYERS = 1000;

/** The text in pieces. */
export function* statePieces(players: Iterable<Player>): Generator<string> {
  let piece = "{";
  let count = 0;
  for (const player of players) {
    piece += (count > 0 ? "," : "") + pieceOf(player);
    count += 1;
    if (count % PIECE_PLAYERS > 0) continue;
    yield piece;
    piece = "";
  }
  yield `${piece}}\n`;
}

/** Such a text with a single player. */
export function stateOf(player: Player): string {
  return `{${pieceOf(player)}}\n`;
}

function pieceOf(player: Player): string {
  const { id, score } = player;
  return `${JSON.stringify(id)}:{"score":${score},"timestamp":${digitsOf(player)}}`;
}

/**
 * One player, for clients.
 *
 * @param rank From 1.
 * @param metadata What else is known of the player.
 */
export function playerText(player: Player, rank: number, metadata: Json | undefined): string {
  const { id, score } = player;
  const more = metadata === undefined ? "" : `,"metadata":${stringifyJson(metadata)}`;
  return `{"rank":${rank},"id":${JSON.stringify(id)},"score":${score},"timestamp":${digitsOf(player)}${more}}`;
}

export interface StateRead {
  readonly players: readonly (readonly [id: string, standing: Standing])[];
  /** Players whose ids are none here, or whose scores or times cannot be kept exactly. */
  readonly leftOut: string[];
}

/** Reads such a text; `undefined` when it is none. */
export function readState(text: string): StateRead | undefined {
  const players: [string, Standing][] = [];
  const leftOut: string[] = [];
  for (const [id, value] of entriesOf(text) ?? [["", undefined] as const]) {
    if (!isObject(value)) return undefined;
    const { score, timestamp } = value;
    if (!isWhole(score) || !isWhole(timestamp) || timestamp < 0) return undefined;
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
