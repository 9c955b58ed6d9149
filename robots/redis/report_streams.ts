/**
 * The Redis streams that carry the reports of an observed run to its coordinator, one per process.
 *
 * An entry's ID is `ROUND-PIECE`, so a repeated write adds nothing, and a later entry shows that a
 * round will never arrive. Its `offset` counts the bytes written so far, which gives the size of the
 * stream. A full stream refuses entries until the coordinator has read some.
 *
 * @module
 */
import type { RobotId } from "../../lib/ids.ts";
import type { Attempt } from "./attempt.ts";
import { KEY_TTL_MS } from "../../redis/client.ts";
import { execEach } from "../../redis/pipeline.ts";
import { type GroupLayout, groupSize } from "./robot_groups.ts";

/** Some of the reports of one process in one round. */
export interface ReportPiece {
  readonly round: number;
  /** The position of this piece, from 1 to `pieceCount`. */
  readonly piece: number;
  readonly pieceCount: number;
  readonly generation: number;
  /** The first round in which this generation of the process was up. */
  readonly firstRound: number;
  /** Whether the reports were taken so late that they may not describe their round. */
  readonly isLate: boolean;
  /** A JSON object that maps the numbers of robots to their reports. */
  readonly reports: string;
}

/** Unread reports of a whole run: minutes of a typical one, and little for any Redis. */
const BACKLOG_BYTES_MAX = 32 * 1024 * 1024;

/** One command moves about this much for each process, so that it does not hold up the gossip. */
export const REPORT_BATCH_BYTES = 128 * 1024;

/** An upper estimate of an entry's size without its reports. */
const HEADER_BYTES = 200;

/** Both scripts rely on the order of the fields, and get the attempt's ID as ARGV[1]. */
const ENTRY_FUNCTIONS = `
local function isOwn(entry) return entry[2][2] == ARGV[1] end
local function offsetOf(entry) return entry and tonumber(entry[2][4]) or 0 end`;

/** The first entry does not count toward the limit in ARGV[2], because a read leaves one behind. */
const APPEND_SCRIPT = `${ENTRY_FUNCTIONS}
if state ~= 'running' then return 0 end
local key = KEYS[1]
local last = redis.call('XREVRANGE', key, '+', '-', 'COUNT', 1)[1]
if last and not isOwn(last) then
  redis.call('UNLINK', key)
  last = nil
end
local offset, accepted = offsetOf(last), 0
local offsetMax = offsetOf(redis.call('XRANGE', key, '-', '+', 'COUNT', 1)[1]) + ARGV[2]
local lastRound, lastPiece = string.match(last and last[1] or '0-0', '(%d+)-(%d+)')
for i = 3, #ARGV, 7 do
  local round, piece, pieces, generation, firstRound, late, reports = unpack(ARGV, i, i + 6)
  if round - lastRound > 0 or (round == lastRound and piece - lastPiece > 0) then
    if offset >= offsetMax then break end
    offset = offset + #reports + ${HEADER_BYTES}
    redis.call('XADD', key, round .. '-' .. piece, 'run', ARGV[1], 'offset', offset, 'pieces', pieces,
      'generation', generation, 'firstRound', firstRound, 'late', late, 'reports', reports)
  end
  accepted = accepted + 1
end
redis.call('PEXPIRE', key, ${KEY_TTL_MS})
return accepted`;

/** Deletes the entries before each stream's cursor, and returns a batch of those after it. */
const READ_SCRIPT = `${ENTRY_FUNCTIONS}
if state ~= 'running' then return false end
local batches = {}
for i, key in ipairs(KEYS) do
  local cursor, batch, bytes = ARGV[i + 1], {}, 0
  redis.call('XTRIM', key, 'MINID', cursor)
  while bytes < ${REPORT_BATCH_BYTES} do
    local entry = redis.call('XRANGE', key, '(' .. cursor, '+', 'COUNT', 1)[1]
    if not entry or not isOwn(entry) then break end
    table.insert(batch, entry)
    cursor, bytes = entry[1], bytes + #entry[2][#entry[2]] + ${HEADER_BYTES}
  end
  batches[i] = batch
end
return batches`;

/** Returns how many bytes of a group's reports may wait in Redis, and as many in its process. */
export function reportBacklogBytesMax({ robots }: GroupLayout, group: RobotId): number {
  return Math.ceil((BACKLOG_BYTES_MAX * groupSize(group)) / robots);
}

/** Returns the size with which a piece counts toward the limits. */
export function pieceBytes({ reports }: ReportPiece): number {
  return Buffer.byteLength(reports) + HEADER_BYTES;
}

export class ReportStreams {
  readonly #attempt: Attempt;
  /** The ID of the last entry that was read from each group's stream. */
  readonly #cursors = new Map<RobotId, string>();

  constructor(attempt: Attempt) {
    this.#attempt = attempt;
  }

  /**
   * Appends pieces until the stream holds `bytesMax`, and returns how many it has taken. It takes none
   * once the run has ended. Idempotent.
   */
  async append(group: RobotId, pieces: readonly ReportPiece[], bytesMax: number): Promise<number> {
    const { keys, id = "" } = this.#attempt;
    const values = pieces.flatMap((each) => {
      const { round, piece, pieceCount, generation, firstRound, isLate, reports } = each;
      return [round, piece, pieceCount, generation, firstRound, Number(isLate), reports];
    });
    const args = [id, bytesMax, ...values];
    return Number(await this.#attempt.eval(APPEND_SCRIPT, [keys.reports(group)], args));
  }

  /**
   * Returns the next pieces of each group, or `undefined` if the run has ended. It deletes what earlier
   * calls have returned, so an attempt can have only one reader.
   */
  async read(groups: readonly RobotId[]): Promise<ReportPiece[][] | undefined> {
    const { keys, id = "" } = this.#attempt;
    const batches = (await this.#attempt.eval(
      READ_SCRIPT,
      groups.map((group) => keys.reports(group)),
      [id, ...groups.map((group) => this.#cursors.get(group) ?? "0-0")],
    )) as ReportEntry[][] | null;
    return batches?.map((entries, i) => {
      if (entries.length > 0) this.#cursors.set(groups[i]!, entries.at(-1)![0]);
      return entries.map(decodePiece);
    });
  }

  /** Frees the reports that an ended run has not read. The latest entry stays as a sample. */
  async trim(groups: readonly RobotId[]): Promise<void> {
    const { redis, keys } = this.#attempt;
    const streams = groups.map((group) => keys.reports(group));
    await execEach(redis, streams, (pipeline, key) => pipeline.xtrim(key, "MAXLEN", 1));
  }
}

type ReportEntry = [id: string, fields: string[]];

function decodePiece([id, fields]: ReportEntry): ReportPiece {
  const [round = 0, piece = 0] = id.split("-").map(Number);
  const field = (name: string): string => fields[fields.indexOf(name) + 1]!;
  return {
    round,
    piece,
    pieceCount: Number(field("pieces")),
    generation: Number(field("generation")),
    firstRound: Number(field("firstRound")),
    isLate: field("late") === "1",
    reports: field("reports"),
  };
}
