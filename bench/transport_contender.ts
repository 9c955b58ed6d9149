/**
 * Senders and receivers for the transport benchmark. All implementations use the same send loop.
 *
 * @module
 */
import { Redis } from "ioredis";
import { messageId } from "../lib/ids.ts";
import { monotonicNowMs } from "../lib/platform/clock.ts";
import { decodeMessage, encodeMessage } from "../robots/engine/envelope.ts";
import { openTransport } from "./bench_transport.ts";
import { bytesCodec, PAYLOAD_BYTES, payloadMessage, RECEIVER, SENDER } from "./payload.ts";

/**
 * Implementation to benchmark. `packed` and `unpacked` are hearsay's transport with and without
 * message batching. `bare` is plain ioredis with auto-pipelining.
 */
export type ContenderName = "unpacked" | "packed" | "bare";

/** Number of entries to read per XREAD call. The Redis transport uses the same value. */
const READ_ENTRIES = 512;

/**
 * Number of messages per batch. Two batches are kept in flight so that neither the sender nor the
 * receiver is idle.
 */
const BATCH_MESSAGES = 2048;

export interface Contender {
  /** Sends message number `seq` and resolves once Redis has stored it. */
  send(seq: number): Promise<unknown>;
  /** Starts receiving and calls `arrived` for each message. */
  listen(arrived: () => void): Promise<void>;
}

export async function contender(
  name: ContenderName,
  redisUrl: string,
  end: "sender" | "receiver",
): Promise<Contender> {
  return name === "bare" ? bare(redisUrl) : ours(name, redisUrl, end);
}

/** Sends `count` messages, numbered from `first`. Returns the start time in Unix milliseconds. */
export async function sendAll(to: Contender, first: number, count: number): Promise<number> {
  const startedAtMs = monotonicNowMs();
  let earlier: Promise<unknown> = Promise.resolve();
  for (let sent = 0; sent < count;) {
    const blockEnd = Math.min(sent + BATCH_MESSAGES, count);
    let last: Promise<unknown> = Promise.resolve();
    // All of the transports preserve message order, so it is enough to await the last message of a
    // batch.
    for (; sent < blockEnd; sent++) last = to.send(first + sent);
    await earlier;
    earlier = last;
  }
  await earlier;
  return startedAtMs;
}

async function ours(
  name: "unpacked" | "packed",
  redisUrl: string,
  end: "sender" | "receiver",
): Promise<Contender> {
  const self = end === "sender" ? SENDER : RECEIVER;
  const packing = name === "packed";
  const namespace = `bench-${name}`;
  const { transport } = await openTransport({ redisUrl, self, namespace, packing });
  const payload = new Uint8Array(PAYLOAD_BYTES).fill(7);
  return {
    send(seq) {
      const message = payloadMessage(seq, payload);
      const label = { id: messageId(message), kind: "update" };
      return transport.send(RECEIVER, encodeMessage(message, bytesCodec), { label });
    },
    listen: (arrived) =>
      transport.start({
        message(bytes) {
          if (decodeMessage(bytes, bytesCodec).ok) arrived();
          else lost();
        },
        malformed: lost,
        lost,
      }),
  };
}

function bare(redisUrl: string): Contender {
  const redis = new Redis(redisUrl, { enableAutoPipelining: true });
  const key = "hearsay:bench-bare:inbox";
  const payload = Buffer.alloc(PAYLOAD_BYTES, 7);
  const read = async (arrived: () => void): Promise<void> => {
    let lastId = "0-0";
    for (;;) {
      const reply = await redis.xreadBuffer(
        "COUNT",
        READ_ENTRIES,
        "BLOCK",
        1000,
        "STREAMS",
        key,
        lastId,
      );
      if (reply === null) continue;
      const [[, rows]] = reply as unknown as [[Buffer, [Buffer, Buffer[]][]]];
      for (const [, fields] of rows) {
        if (fields[1]?.length !== PAYLOAD_BYTES) throw new Error("unexpected payload size");
        arrived();
      }
      lastId = rows.at(-1)![0].toString();
    }
  };
  return {
    send: () => redis.xadd(key, "*", "body", payload),
    async listen(arrived) {
      await redis.del(key);
      void read(arrived);
    },
  };
}

function lost(): never {
  throw new Error("message lost during the benchmark");
}
