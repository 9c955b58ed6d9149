/**
 * The senders and receivers of the wire benchmarks: robots, and ioredis with and without packing.
 *
 * @module
 */
import { Redis } from "ioredis";
import { robotName } from "../lib/ids.ts";
import { makeLogger } from "../lib/platform/logger.ts";
import { decodeMessage } from "../robots/engine/envelope.ts";
import { EventReporter } from "../robots/process/event_reporter.ts";
import { GroupNetwork, type RobotMessage } from "../robots/process/group_network.ts";
import { DEFAULT_PROTOCOL } from "../robots/protocols/choice.ts";
import { connect, whenReady } from "../redis/connect.ts";
import type { RunName } from "../robots/redis/keys.ts";
import { groupAt } from "../robots/redis/robot_groups.ts";
import { RunCrashes } from "../robots/redis/run_crashes.ts";
import { RunStore } from "../robots/redis/run_store.ts";
import { plainSettings } from "../robots/settings.ts";
import { GROUPED_ENTRY_MESSAGES_MAX } from "../robots/transport/stream_entry.ts";

export const PAYLOAD = Buffer.alloc(64, 7);

/** Number of entries that ioredis reads at once. Its sender limits its rate, not its receiver. */
const READ_ENTRIES_MAX = 512;

export interface WireSettings {
  readonly redisUrl: string;
  /** Distinguishes the keys of this wire from those of all others. */
  readonly name: string;
  /** The number of robots at each end, or how ioredis sends. */
  readonly kind: number | "ioredis" | "packing ioredis";
}

export interface WireEnd {
  /** Sends one payload to the other end. */
  send(): void;
  close(): Promise<void>;
}

/** Opens the sending end, or with `onPayload` the receiving end. The sender must be opened first. */
export function openEnd(settings: WireSettings, onPayload?: () => void): Promise<WireEnd> {
  return typeof settings.kind === "number"
    ? openRobots(settings, settings.kind, onPayload)
    : openIoredis(settings, onPayload);
}

/** Opens the network of a robot process as robots/main.ts does, in a run of two such processes. */
async function openRobots(
  { redisUrl, name }: WireSettings,
  size: number,
  onPayload: (() => void) | undefined,
): Promise<WireEnd> {
  const commands = connect(redisUrl);
  const blocking = connect(redisUrl, { role: "blocking" });
  await Promise.all([whenReady(commands), whenReady(blocking)]);
  const store = new RunStore(commands, name as RunName);
  if (onPayload === undefined) {
    await store.create({
      ...plainSettings({ seed: "bench", robots: 2 * size }, "real"),
      ...(size > 1 && { robotsPerProcess: size }),
      version: "bench",
      timeoutMs: 3_600_000,
      protocol: DEFAULT_PROTOCOL,
      secret: { wordCount: 1, bytes: PAYLOAD.length, sha256: "never compared" },
    });
    await store.open();
    await store.start();
  }
  const run = (await store.describe())!;
  const group = groupAt(run.config, onPayload === undefined ? 0 : 1);
  const reporter = new EventReporter(store, group, 1, "bench");
  const crashes = new RunCrashes(run.config);
  const logger = makeLogger("error", {});
  const context = { store, run, group, generation: 1, crashes, reporter, logger };
  const network = new GroupNetwork(context, blocking);
  network.start((_to, bytes) => {
    if (decodeMessage(bytes, network.codec).ok) onPayload?.();
    return true;
  });
  const names = Array.from({ length: 2 * size }, (_, position) => robotName(position));
  const update = [{ index: 0, value: PAYLOAD }];
  let seq = 0;
  return {
    send() {
      seq += 1;
      const message: RobotMessage = {
        from: names[seq % size]!,
        generation: 1,
        seq,
        lamport: seq,
        wantsUpdate: false,
        offersUpdate: false,
        summary: undefined,
        update,
      };
      const position = size + ((7 * seq) % size);
      network.send(names[position]!, position, message, 1);
    },
    async close() {
      await network.close();
      commands.disconnect();
    },
  };
}

/** Opens a stream of raw payloads, which has no envelopes, checksums, limits or trimming. */
async function openIoredis(
  { redisUrl, name, kind }: WireSettings,
  onPayload: (() => void) | undefined,
): Promise<WireEnd> {
  // A receiver has only one command at a time, which auto-pipelining would merely delay.
  const redis = new Redis(redisUrl, { enableAutoPipelining: onPayload === undefined });
  await redis.ping();
  const read = async (): Promise<never> => {
    for (let lastId = "0-0"; ;) {
      const limits = ["COUNT", READ_ENTRIES_MAX, "BLOCK", 0] as const;
      const reply = await redis.xreadBuffer(...limits, "STREAMS", name, lastId);
      const entries = reply![0]![1];
      for (const [, [, body]] of entries)
        for (let at = 0; at < body!.length; at += PAYLOAD.length) onPayload!();
      lastId = entries.at(-1)![0].toString();
    }
  };
  // The read fails when the client is closed.
  if (onPayload !== undefined) read().catch(() => {});
  const append = (body: Buffer): void => void redis.xadd(name, "*", "body", body);
  const waiting: Buffer[] = [];
  const flush = (): void => {
    while (waiting.length > 0) append(Buffer.concat(waiting.splice(0, GROUPED_ENTRY_MESSAGES_MAX)));
  };
  return {
    send() {
      if (kind === "ioredis") append(PAYLOAD);
      else if (waiting.push(PAYLOAD) === 1) queueMicrotask(flush);
    },
    async close() {
      redis.disconnect();
    },
  };
}
