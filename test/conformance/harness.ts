/**
 * The harness that each transport provides to the conformance suite, and shared helpers.
 *
 * @module
 */
import { type RobotId, robotId } from "../../lib/ids.ts";
import type { DatagramTransport } from "../../mesh/transport/datagrams/datagram_transport.ts";
import type { LossReason, Transport } from "../../lib/transport/transport.ts";

/** A network of transports, created fresh for each test. */
export interface Harness {
  /** Creates an unstarted transport for `id`. Calling it again simulates a restart. */
  transport(id: RobotId): Promise<Transport>;
  /**
   * Whether the transport delivers messages exactly once and in order, even across restarts. A
   * lossless transport may still drop messages when an inbox is full.
   */
  readonly lossless: boolean;
  /**
   * Maximum number of 16-byte messages queued for a robot that is not reading. Must exceed 1,000.
   */
  readonly unreadMessagesMax: number;
  dispose(): Promise<void>;
}

/**
 * Maximum number of unread messages in a datagram transport, including the 4 MiB send queue and
 * in-flight messages.
 */
export const UNREAD_DATAGRAMS_MAX = 260_000;

/** Exchanges addresses between a new datagram transport and all existing ones. */
export function exchangeAddresses(transport: DatagramTransport, opened: DatagramTransport[]): void {
  for (const other of opened) {
    if (other.self === transport.self) continue;
    other.setAddress(transport.self, transport.address);
    transport.setAddress(other.self, other.address);
  }
  opened.push(transport);
}

/** A started transport that records the messages it receives. */
export interface Listener {
  readonly id: RobotId;
  readonly transport: Transport;
  readonly received: Uint8Array[];
  /** Returns the received messages as strings. */
  readonly texts: () => string[];
  /** Returns the number of reported losses, optionally filtered by reason. */
  readonly lost: (reason?: LossReason) => number;
}

/** Starts a new transport for the robot `name`. */
export async function join(harness: Harness, name: string): Promise<Listener> {
  const id = robotId(name);
  const transport = await harness.transport(id);
  const received: Uint8Array[] = [];
  const losses = new Map<LossReason, number>();
  await transport.start({
    message(bytes) {
      received.push(bytes);
    },
    malformed(_evidence, reason) {
      throw new Error(`unexpected malformed message: ${reason}`);
    },
    lost(_to, count, reason) {
      losses.set(reason, (losses.get(reason) ?? 0) + count);
    },
  });
  const texts = () => received.map((bytes) => Buffer.from(bytes).toString());
  const lost = (reason?: LossReason): number => {
    if (reason !== undefined) return losses.get(reason) ?? 0;
    return [...losses.values()].reduce((sum, count) => sum + count, 0);
  };
  return { id, transport, received, texts, lost };
}

/** A message that marks the end of a test on a lossy transport. It is resent until it arrives. */
export const END_MARKER = "the last one";

/**
 * Returns the expected messages: all of `sent` for a lossless transport. For a lossy transport,
 * only the sent messages that arrived.
 */
export function expectedMessages(
  harness: Harness,
  sent: readonly string[],
  received: readonly string[],
): string[] {
  if (harness.lossless) return [...sent];
  const possible = new Set([...sent, END_MARKER]);
  return received.filter((text) => possible.has(text));
}

/** Encodes `text` as a message. */
export function message(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

/** Returns `count` distinct 16-byte strings. */
export function numberedTexts(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${prefix}${i}`.padEnd(16, "."));
}

/** Sends each string as a separate message, without waiting between sends. */
export async function sendAll(
  from: Listener,
  to: RobotId,
  texts: readonly string[],
): Promise<void> {
  await Promise.all(texts.map((text) => from.transport.send(to, message(text))));
}
