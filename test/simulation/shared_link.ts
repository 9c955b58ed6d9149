/**
 * Runs robots in virtual time on a link of limited bandwidth to Redis. Each direction is one unbounded
 * queue, so a protocol that sends too much sees its delays grow without limit.
 *
 * @module
 */
import { robotName } from "../../lib/ids.ts";
import { seededRandom } from "../../lib/random.ts";
import { decodeMessage, encodeMessage } from "../../robots/engine/envelope.ts";
import { type Effects, Robot } from "../../robots/engine/robot.ts";
import { Roster } from "../../robots/engine/roster.ts";
import { AntiEntropy, type AntiEntropyParameters } from "../../robots/protocols/anti_entropy.ts";
import { secretCodec } from "../../robots/secret/codec.ts";
import { LinkWindows, SecretFlowControl } from "../../robots/secret/flow_control.ts";
import {
  SecretReplica,
  type SecretSummary,
  type SecretUpdate,
} from "../../robots/secret/secret_replica.ts";

const ROBOTS = 10;
const COPIES = 2;
const GOSSIP_MS = 100;
const CHUNK = new Uint8Array(4096);

const DEFAULTS = {
  words: 250,
  mbitPerSec: 5,
  /** Number of robots, starting with r1, that share the link. The others have no limit. */
  slowRobots: ROBOTS,
  hasFlowControl: true,
  /** The least delay that a fault adds before the link. The greatest is twice as long. */
  injectedDelayMs: 0,
  timeoutMs: 200_000,
};

export type LinkSettings = Partial<typeof DEFAULTS & AntiEntropyParameters>;

/**
 * Spreads a file among ten robots. The ratios compare bytes and time with the least that is possible.
 * `delayMsMax` is the longest time that a message has needed for one direction.
 */
export function spreadOverLink(given: LinkSettings) {
  const { words, mbitPerSec, slowRobots, hasFlowControl, injectedDelayMs, timeoutMs, ...protocol } =
    { ...DEFAULTS, ...given };
  const random = seededRandom("link");
  const codec = secretCodec(words);
  const ids = Array.from({ length: ROBOTS }, (_, i) => robotName(i));
  /** The next event is the last. */
  const events: { atMs: number; action: () => void }[] = [];
  const freeAtMs = { up: 0, down: 0 };
  let nowMs = 0;
  let bytesSent = 0;
  let delayMsMax = 0;

  function at(atMs: number, action: () => void): void {
    events.splice(events.findLastIndex((event) => event.atMs > atMs) + 1, 0, { atMs, action });
  }

  /** Queues bytes between a robot and Redis, and feeds its windows as a real robot's process does. */
  function pass(direction: "up" | "down", robot: number, bytes: number, then: () => void): void {
    let delayMs = 0;
    if (robot < slowRobots) {
      freeAtMs[direction] = Math.max(nowMs, freeAtMs[direction]) + bytes / 125 / mbitPerSec;
      delayMs = freeAtMs[direction] - nowMs;
    }
    delayMsMax = Math.max(delayMsMax, delayMs);
    const { windows } = members[robot]!;
    if (direction === "up") windows.uploadingBytes += bytes;
    at(nowMs + delayMs, () => {
      if (direction === "up") windows.uploadingBytes -= bytes;
      (direction === "up" ? windows.upload : windows.download).record(bytes, delayMs, nowMs);
      then();
    });
  }

  function send(from: number, to: number, bytes: Uint8Array): void {
    bytesSent += bytes.length;
    const receive = (): void => {
      const decoded = decodeMessage(bytes, codec);
      if (!decoded.ok) throw new Error(decoded.problem);
      members[to]!.robot.receive(decoded.message, nowMs, members[to]!.effects);
    };
    const download = (): void => pass("down", to, bytes.length, receive);
    at(nowMs + 1 + injectedDelayMs * (1 + random()), () =>
      pass("up", from, bytes.length, download),
    );
  }

  const members = ids.map((id, position) => {
    const replica = new SecretReplica(id, words);
    const share = Array.from({ length: words }, (_, index) => ({ index, value: CHUNK })).filter(
      ({ index }) => (index + position) % ROBOTS < COPIES,
    );
    replica.merge(share, { from: id, generation: 1, seq: 0 });
    const windows = new LinkWindows(1);
    const size = { wordCount: words, bytes: words * CHUNK.length };
    const flowControl = new SecretFlowControl(replica, size, windows, random);
    const behavior = new AntiEntropy({ ...protocol, ...(hasFlowControl && { flowControl }) });
    const robot = new Robot({ id, generation: 1, replica, behavior, quietMs: Infinity, nowMs });
    robot.setPeers(new Roster(ids));
    const effects: Effects<SecretSummary, SecretUpdate> = {
      send: (to, message) => send(position, to, encodeMessage(message, codec)),
      event() {},
      done() {},
    };
    const tick = (): void => {
      robot.tick(nowMs, random, effects);
      at(nowMs + GOSSIP_MS, tick);
    };
    at(random() * GOSSIP_MS, tick);
    return { robot, windows, effects };
  });

  const hasConverged = (): boolean => members.every(({ robot }) => robot.complete);
  while (!hasConverged() && nowMs < timeoutMs) {
    const event = events.pop()!;
    nowMs = event.atMs;
    event.action();
  }
  const lackedBytes = words * CHUNK.length * (ROBOTS - COPIES);
  const linkMs = (lackedBytes * slowRobots) / ROBOTS / 125 / mbitPerSec;
  return {
    hasConverged: hasConverged(),
    timeMs: nowMs,
    bytesRatio: bytesSent / lackedBytes,
    timeRatio: nowMs / linkMs,
    delayMsMax,
  };
}
