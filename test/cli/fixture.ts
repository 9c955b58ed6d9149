/**
 * Helpers that create runs directly in the shared Redis server and call CLI commands in-process.
 *
 * @module
 */
import { vi } from "vitest";
import type { RunName } from "../../robots/redis/keys.ts";
import { Leases } from "../../coordinator/host/leases.ts";
import { RunStore } from "../../robots/redis/run_store.ts";
import type { RunConfig } from "../../robots/redis/run_config.ts";
import { sha256 } from "../../lib/storage/write_atomically.ts";
import { hearsay as proto } from "../../proto/gen/hearsay.js";
import { messageId, type RobotId, robotId } from "../../lib/ids.ts";
import type { GossipMessage } from "../../robots/engine/message.ts";
import { encodeMessage } from "../../robots/engine/envelope.ts";
import { encodeUpdate, secretCodec } from "../../robots/secret/codec.ts";
import {
  SecretReplica,
  type SecretSummary,
  type SecretUpdate,
} from "../../robots/secret/secret_replica.ts";
import { splitWords } from "../../robots/secret/split.ts";
import { eventually } from "../support/eventually.ts";
import { freshRun, openRedis, redisUrl } from "../support/redis.ts";
import { type CommandResult, hearsayInProcess } from "./in_process.ts";
import { RUN_CONFIG } from "../support/run_config.ts";

export const SECRET = "one two three four five six seven eight";
export const WORDS = splitWords(Buffer.from(SECRET));
const codec = secretCodec(WORDS.length);

/** A run that has no robot processes yet, as if created by `hearsay run --hosted 0`. */
export interface TestRun {
  readonly run: RunName;
  readonly store: RunStore;
  readonly leases: Leases;
}

export interface RunShape {
  readonly run?: RunName;
  readonly robots?: number;
  readonly config?: Partial<RunConfig>;
  readonly url?: string;
  /** Whether to leave it to the hosts to set time zero, as a paused run does too. @default false */
  readonly isWaiting?: boolean;
}

/** Creates a run for {@linkcode SECRET}, assigning the words to robots round-robin. */
export async function makeRun(shape: RunShape = {}): Promise<TestRun> {
  const { run = freshRun(), robots = 2, url = redisUrl() } = shape;
  const store = await openStore(run, url);
  const config: RunConfig = {
    ...RUN_CONFIG,
    seed: "test",
    robots,
    copies: 1,
    gossipMs: 50,
    quietMs: 300,
    inboxMax: 100,
    secret: {
      wordCount: WORDS.length,
      bytes: SECRET.length,
      sha256: sha256(Buffer.from(SECRET)),
    },
    ...shape.config,
  };
  await store.create(config);
  const shares = new Map<RobotId, Uint8Array>();
  for (let i = 0; i < robots; i++) {
    const words = WORDS.map((value, index) => ({ index, value })).filter(
      ({ index }) => index % robots === i,
    );
    shares.set(robotId(`r${i + 1}`), encodeUpdate(words));
  }
  await store.shares.write(shares);
  await store.open();
  if (!config.startsPaused && !shape.isWaiting) await store.start();
  return { run, store, leases: new Leases(store.redis, store.keys) };
}

/** Connects to Redis and returns a `RunStore`. The connection is closed when the test finishes. */
export async function openStore(run: RunName, url = redisUrl()): Promise<RunStore> {
  const redis = await openRedis(url);
  return new RunStore(redis, run);
}

export const r1 = robotId("r1");
export const r2 = robotId("r2");
export const r3 = robotId("r3");

/** Builds a gossip message that contains the given words of the secret and a matching summary. */
export function message(
  from: RobotId,
  update: SecretUpdate,
): GossipMessage<SecretSummary, SecretUpdate> {
  const replica = new SecretReplica(from, WORDS.length);
  replica.merge(update, { from, generation: 1, seq: 1 });
  return {
    from,
    generation: 1,
    seq: 7,
    lamport: 9,
    wantsUpdate: true,
    offersUpdate: false,
    summary: replica.summarize(),
    update,
  };
}

/** Adds messages to a robot's inbox as a single entry. */
export async function addToInbox(
  { redis, keys }: RunStore,
  to: RobotId,
  messages: readonly GossipMessage<SecretSummary, SecretUpdate>[],
): Promise<void> {
  const envelopes = messages.map((each) => encodeMessage(each, codec));
  const body = Buffer.from(proto.v1.Batch.encode({ envelopes }).finish());
  const ids = messages.map(messageId).join(" ");
  const fields = ["from", messages[0]!.from, "kinds", "summary+update", "ids", ids] as const;
  await redis.xadd(keys.inbox(to), "*", ...fields, "body", body);
}

/** Waits for the command under test to poll the leases `pollCount` more times. */
export async function waitForLeasePolls(pollCount: number): Promise<void> {
  const spy = vi.spyOn(Leases.prototype, "holders");
  await eventually(() => spy.mock.calls.length >= pollCount);
  spy.mockRestore();
}

/** Runs `hearsay ARGS` in this process, using the shared Redis server unless `--redis` is given. */
export function command(...args: string[]): Promise<CommandResult> {
  return hearsayInProcess(args.includes("--redis") ? args : [...args, "--redis", redisUrl()]);
}

/** Runs a command and returns its stdout. Throws if it fails or writes to stderr. */
export async function output(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await command(...args);
  if (code !== 0 || stderr !== "") throw new Error(`exit ${code}: ${stderr}`);
  return stdout;
}
