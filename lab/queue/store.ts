/**
 * The data that experiments and workers exchange through Redis. It holds settings, hashes and rows,
 * but no code. Anyone who can write to Redis can change it, so each side validates what it reads.
 *
 * Both sides announce themselves here, but only BullMQ's locks decide which worker has a run.
 *
 * @module
 */
import type { Job } from "bullmq";
import { z } from "zod";
import { type RedisClient, KEY_TTL_MS } from "../../redis/client.ts";
import { EXPERIMENT_QUEUE_PREFIX } from "../../robots/redis/keys.ts";
import { type ExperimentRow, TARGET_READINGS } from "../experiment/rows.ts";
import { robotScenario } from "../replay/scenario_schema.ts";
import type { SimulationPlan } from "../sweep/plan.ts";

/** Interval at which experiments and workers announce themselves, and look for each other. */
export const ANNOUNCE_INTERVAL_MS = 500;

/** Time after which a silent experiment or worker is no longer listed. */
const ANNOUNCEMENT_TTL_MS = 10_000;

/** Time that a process gets to clean up in Redis when it stops. A healthy server needs far less. */
export const CLEANUP_TIMEOUT_MS = 5000;

/** A piece of this size passes a 1 Mbit/s link in a second, well within a connection's timeout. */
const PIECE_BYTES = 128_000;

/** The return value of a job whose row is stored in pieces. */
const STORED_ROW = "stored in pieces";

/** Renews an entry of KEYS[1], and returns the unexpired entries of KEYS[2]. Only Redis's clock counts. */
const ANNOUNCE_SCRIPT = `
local time = redis.call('TIME')
local nowMs = time[1] * 1000 + math.floor(time[2] / 1000)
redis.call('HSET', KEYS[1], ARGV[1], string.format('%.0f ', nowMs + ARGV[3]) .. ARGV[2])
redis.call('PEXPIRE', KEYS[1], ARGV[3])
local fields, listed = redis.call('HGETALL', KEYS[2]), {}
for i = 1, #fields, 2 do
  local expiresAtMs, json = string.match(fields[i + 1], '^(%d+) (.*)$')
  if json and tonumber(expiresAtMs) > nowMs then table.insert(listed, json)
  else redis.call('HDEL', KEYS[2], fields[i]) end
end
return listed`;

const WRITE_PIECE_SCRIPT = `
redis.call('HSET', KEYS[1], ARGV[1], ARGV[2])
redis.call('PEXPIRE', KEYS[1], ${KEY_TTL_MS})`;

const count = z.int().nonnegative();
const id = z.string().regex(/^[0-9a-f]{16}$/);

/** Other versions of hearsay read the announcements to report the mismatch, so a new field needs a default. */
const experimentAnnouncement = z.object({
  /** The name of the experiment's BullMQ queue. */
  id,
  hostName: z.string(),
  version: z.string(),
  codeHash: z.string(),
  protocolFiles: z.array(z.object({ name: z.string(), sha256: z.string() })),
  /** If a worker is idle, the others return the jobs that they have no room to start. */
  hasIdleWorker: z.boolean().default(false),
});

const acceptance = z.object({
  /** Number of the experiment's runs that the worker can perform at once. */
  threads: count,
  /** Whether it could start one of them now. */
  isIdle: z.boolean(),
});

const workerAnnouncement = z.object({
  id,
  hostName: z.string(),
  /** Whether the worker takes part in each experiment, or why it does not. */
  answers: z.record(id, z.union([acceptance, z.object({ refusal: z.string() })])),
});

export type ExperimentAnnouncement = z.infer<typeof experimentAnnouncement>;
export type WorkerAnnouncement = z.infer<typeof workerAnnouncement>;

/** The data of a job. `combination` is an index into the stored settings. */
export const runRequest = z.strictObject({ combination: count, seed: count });

/** The settings of an experiment. Each is stored once, because an edge list can take megabytes. */
const storedSettings = z.strictObject({
  coverage: z.literal([...TARGET_READINGS.keys()]),
  distinctValues: z.array(z.unknown()),
  combinations: z
    .array(
      z.strictObject({
        /** Maps each field of the scenario to an index into `distinctValues`. */
        scenario: z.record(z.string(), count),
        deadlineRounds: count.exactOptional(),
        /** The options that a row names if it reaches a time limit. */
        limits: z.partialRecord(z.enum(["timeoutMs", "deadlineMs", "faultMs"]), count),
      }),
    )
    .min(1),
});

/** The part of an experiment's plan that a worker needs. */
export interface QueuedSettings {
  readonly coverage: number;
  readonly simulations: Iterable<Pick<SimulationPlan, "series" | "settings">>;
}

/** Reads and writes the keys other than BullMQ's. Every command may safely be sent twice. */
export class QueueStore {
  readonly #redis: RedisClient;
  readonly #send: <T>(command: () => Promise<T>) => Promise<T>;
  #lastTransfer: Promise<unknown> = Promise.resolve();

  /** @param send Performs one round trip, which it may repeat. */
  constructor(redis: RedisClient, send = <T>(command: () => Promise<T>): Promise<T> => command()) {
    this.#redis = redis;
    this.#send = send;
  }

  /** Lists an experiment for the next few seconds, and returns the workers. */
  announceExperiment(experiment: ExperimentAnnouncement): Promise<WorkerAnnouncement[]> {
    return this.#announce([EXPERIMENTS_KEY, WORKERS_KEY], experiment, workerAnnouncement);
  }

  /** Lists a worker for the next few seconds, and returns the experiments. */
  announceWorker(worker: WorkerAnnouncement): Promise<ExperimentAnnouncement[]> {
    return this.#announce([WORKERS_KEY, EXPERIMENTS_KEY], worker, experimentAnnouncement);
  }

  async removeExperiment(experimentId: string, jobIds: readonly string[]): Promise<void> {
    await this.#redis.hdel(EXPERIMENTS_KEY, experimentId);
    await this.#redis.del([
      settingsKey(experimentId),
      ...jobIds.map((jobId) => rowKey(experimentId, jobId)),
    ]);
  }

  async removeWorker(workerId: string): Promise<void> {
    await this.#redis.hdel(WORKERS_KEY, workerId);
  }

  /** Uploads settings until `signal` aborts, and returns the number of their pieces. */
  writeSettings(
    experimentId: string,
    settings: QueuedSettings,
    signal: AbortSignal,
  ): Promise<number> {
    return this.#write(settingsKey(experimentId), encodeSettings(settings), signal);
  }

  countPieces(experimentId: string): Promise<number> {
    return this.#send(() => this.#redis.hlen(settingsKey(experimentId)));
  }

  /** Returns the input of {@linkcode decodeSettings}, or `undefined` if Redis no longer has it. */
  readSettings(experimentId: string): Promise<string | undefined> {
    return this.#read(settingsKey(experimentId));
  }

  /**
   * Returns the value with which to complete a job. A large row is uploaded first, because BullMQ no
   * longer renews the lock while it sends that value.
   */
  async writeRow(job: Job, row: ExperimentRow, signal: AbortSignal): Promise<unknown> {
    const json = JSON.stringify(row);
    if (json.length < PIECE_BYTES) return row;
    await this.#inTurn(() => this.#write(rowKey(job.queueName, job.id!), json, signal));
    return STORED_ROW;
  }

  /** Returns the row of a completed job as JSON, or `undefined` if Redis no longer has it. */
  async takeRow(
    { queueName, id: jobId, returnvalue }: Job,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    if (returnvalue !== STORED_ROW) return JSON.stringify(returnvalue);
    const key = rowKey(queueName, jobId!);
    const json = await this.#inTurn(() => this.#read(key, signal));
    await this.#send(() => this.#redis.del(key));
    return json;
  }

  /** Moves one row at a time, so that a lock renewal or an announcement waits for only one piece. */
  #inTurn<T>(transfer: () => Promise<T>): Promise<T> {
    const result = this.#lastTransfer.then(transfer, transfer);
    this.#lastTransfer = result;
    return result;
  }

  /** Stores a text in numbered pieces, of which only the last is short. Returns their number. */
  async #write(key: string, text: string, signal: AbortSignal): Promise<number> {
    const bytes = Buffer.from(text);
    const pieces = Math.floor(bytes.length / PIECE_BYTES) + 1;
    for (let i = 0; i < pieces && !signal.aborted; i++) {
      const piece = bytes.subarray(i * PIECE_BYTES, (i + 1) * PIECE_BYTES);
      await this.#send(() => this.#redis.eval(WRITE_PIECE_SCRIPT, 1, key, i, piece));
    }
    return pieces;
  }

  async #read(key: string, signal?: AbortSignal): Promise<string | undefined> {
    const pieces: Buffer[] = [];
    for (;;) {
      signal?.throwIfAborted();
      const piece = await this.#send(() => this.#redis.hgetBuffer(key, String(pieces.length)));
      if (piece === null) return undefined;
      pieces.push(piece);
      if (piece.length < PIECE_BYTES) return Buffer.concat(pieces).toString();
    }
  }

  async #announce<T>(keys: string[], own: { id: string }, other: z.ZodType<T>): Promise<T[]> {
    const args = [own.id, JSON.stringify(own), ANNOUNCEMENT_TTL_MS];
    const listed = (await this.#send(() =>
      this.#redis.eval(ANNOUNCE_SCRIPT, 2, ...keys, ...args),
    )) as string[];
    return listed.flatMap((json) => {
      try {
        return [other.parse(JSON.parse(json))];
      } catch {
        // hearsay has not written this entry, so no process is waiting for an answer.
        return [];
      }
    });
  }
}

/**
 * Parses stored settings. Each simulation is validated when the caller iterates to it, so that the
 * caller can pause between large ones.
 *
 * @throws Error if the settings are malformed.
 */
export function decodeSettings(json: string): QueuedSettings {
  const { coverage, distinctValues, combinations } = parseWith(storedSettings, JSON.parse(json));
  const simulations = combinations.values().map(({ scenario, limits, ...series }) => {
    const fields = Object.fromEntries(
      Object.entries(scenario).map(([name, index]) => [name, distinctValues[index]]),
    );
    const parsed = parseWith(robotScenario, fields);
    // Parsing copies an edge list. Keeping the original lets all combinations share it.
    const base = { ...parsed, ...fields, plan: parsed.plan };
    return { series: { ...series, base }, settings: limits };
  });
  return { coverage, simulations };
}

/** Validates a value from Redis. @throws Error that names the first invalid field. */
export function parseWith<T>(schema: z.ZodType<T>, value: unknown): T {
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  const issue = result.error.issues[0]!;
  const path = issue.code === "unrecognized_keys" ? [...issue.path, issue.keys[0]] : issue.path;
  throw new Error(
    `Redis holds an invalid ${path.length > 0 ? `field ${path.join(".")}` : "value"}`,
  );
}

const EXPERIMENTS_KEY = `${EXPERIMENT_QUEUE_PREFIX}:experiments`;
const WORKERS_KEY = `${EXPERIMENT_QUEUE_PREFIX}:workers`;

function settingsKey(experimentId: string): string {
  return `${EXPERIMENT_QUEUE_PREFIX}:${experimentId}:settings`;
}

function rowKey(experimentId: string, jobId: string): string {
  return `${EXPERIMENT_QUEUE_PREFIX}:${experimentId}:${jobId}:row`;
}

function encodeSettings({ coverage, simulations }: QueuedSettings): string {
  const distinctValues: unknown[] = [];
  const indexes = new Map<string, number>();
  const indexOf = (value: unknown): number =>
    indexes.getOrInsertComputed(JSON.stringify(value), () => distinctValues.push(value) - 1);
  const combinations = Array.from(simulations, ({ series, settings }) => {
    const { timeoutMs, deadlineMs, faultMs } = settings;
    const fields = Object.entries(series.base).filter(([, value]) => value !== undefined);
    return {
      scenario: Object.fromEntries(fields.map(([name, value]) => [name, indexOf(value)])),
      deadlineRounds: series.deadlineRounds,
      limits: { timeoutMs, deadlineMs, faultMs },
    };
  });
  return JSON.stringify({ coverage, distinctValues, combinations });
}
