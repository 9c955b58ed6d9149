import { describe, expect, test } from "vitest";
import type { Clock } from "../../../../workbench/clock/clock.ts";
import { NS_PER_MS } from "../../../../workbench/clock/clock.ts";
import { Network } from "../../../../workbench/maelstrom/network/network.ts";
import { DEFAULT_PLAN } from "../../../../workbench/maelstrom/plan.ts";
import { attachServices, SERVICES } from "../../../../workbench/maelstrom/services/services.ts";
import { VirtualClock } from "../../../../workbench/clock/virtual_clock.ts";
import type { Body, Message } from "../../../../workbench/node/message.ts";

interface ReceivedMessage {
  readonly atNs: number;
  readonly src: string;
  readonly body: Body;
}

interface ScheduledRequest {
  readonly atMs?: number;
  readonly src?: string;
  readonly dest?: string;
  readonly body: Body;
}

/**
 * Sends requests to the services. Returns the messages that n0 and n1 received, along with the
 * total number of messages sent.
 */
async function exchange(
  messages: readonly ScheduledRequest[],
  { seed = "1", latencyMs = 0 } = {},
): Promise<{ responses: ReceivedMessage[]; sent: number }> {
  const clock = new VirtualClock();
  const responses: ReceivedMessage[] = [];
  let sent = 0;
  const network = new Network({
    clock,
    plan: { ...DEFAULT_PLAN, seed, latency: { meanMs: latencyMs, distribution: "constant" } },
    journal: { sent: () => sent++, received() {}, lost() {}, duplicated() {} },
  });
  attachServices({ network, seed });
  for (const name of ["n0", "n1"])
    network.attach(name, {
      kind: "node",
      deliver: ({ src, body }) => responses.push({ atNs: clock.nowNs(), src, body }),
    });
  await clock.run(() => sendAll(clock, network, messages));
  return { responses, sent };
}

/** Time at which the simulation ends, long after all requests have been answered. */
const END_MS = 1_000_000;

function sendAll(
  clock: Clock,
  network: Network,
  messages: readonly ScheduledRequest[],
): Promise<void> {
  for (const { atMs = 0, src = "n0", dest = "lin-kv", body } of messages) {
    const message: Message = { src, dest, body };
    clock.at(atMs * NS_PER_MS, () => network.send(message));
  }
  return new Promise((resolve) => void clock.at(END_MS * NS_PER_MS, resolve));
}

const WRITE: Body = { type: "write", msg_id: 1, key: "x", value: 1 };

test("attaches every built-in service to the network and keeps their data separate", async () => {
  const { responses } = await exchange([
    { body: WRITE },
    ...SERVICES.map((dest) => ({ atMs: 1, dest, body: { type: "read", msg_id: 2, key: "x" } })),
    { atMs: 2, dest: "lin-tso", body: { type: "ts", msg_id: 3 } },
  ]);
  expect(responses.map(({ src, body }) => [src, body["code"] ?? body.type])).toEqual([
    ["lin-kv", "write_ok"],
    ["lin-kv", "read_ok"],
    ["seq-kv", 20],
    ["lww-kv", 20],
    ["lin-tso", 10],
    ["lin-tso", "ts_ok"],
  ]);
});

describe("service responses", () => {
  test("responses set in_reply_to and arrive after exactly one round trip", async () => {
    const { responses } = await exchange([{ body: { ...WRITE, msg_id: 7 } }], { latencyMs: 50 });
    const body = { type: "write_ok", in_reply_to: 7 };
    expect(responses).toEqual([{ atNs: 100 * NS_PER_MS, src: "lin-kv", body }]);
  });

  test("executes requests in arrival order", async () => {
    const read = { type: "read", msg_id: 2, key: "x" };
    const { responses } = await exchange(
      [
        { atMs: 0, src: "n1", body: read },
        { atMs: 1, body: WRITE },
        { atMs: 2, src: "n1", body: read },
      ],
      { latencyMs: 50 },
    );
    expect(responses.map(({ body }) => body["code"] ?? body.type)).toEqual([
      20,
      "write_ok",
      "read_ok",
    ]);
  });

  test("omits in_reply_to when the request has no msg_id", async () => {
    const { responses } = await exchange([{ body: { type: "write", key: "x", value: 1 } }]);
    expect(responses.map(({ body }) => body)).toEqual([{ type: "write_ok" }]);
  });

  test("drops the response if the request came from an unknown sender", async () => {
    expect(await exchange([{ src: "n9", body: WRITE }])).toEqual({ responses: [], sent: 2 });
  });
});

test("ignores a request whose src is another service", async () => {
  const forged = { src: "seq-kv", dest: "lin-kv", body: { type: "nonsense", msg_id: 1 } };
  expect(await exchange([forged])).toEqual({ responses: [], sent: 1 });
});

function reads(src: string, atMs = 100): ScheduledRequest[] {
  const read = { type: "read", msg_id: 1, key: "x" };
  return Array.from({ length: 5 }, (_, n) => ({ atMs: atMs + n, src, dest: "seq-kv", body: read }));
}

describe("determinism of stale reads", () => {
  const writes: ScheduledRequest[] = Array.from({ length: 20 }, (_, n) => ({
    atMs: n,
    dest: "seq-kv",
    body: { type: "write", msg_id: n, key: "x", value: n },
  }));
  const readBy = async (
    messages: readonly ScheduledRequest[],
    seed: string,
  ): Promise<unknown[]> => {
    const { responses } = await exchange(messages, { seed });
    return responses.filter(({ body }) => body.type === "read_ok").map(({ body }) => body["value"]);
  };

  test("stale reads are determined by the seed", async () => {
    const messages = [...writes, ...reads("n1")];
    expect(await readBy(messages, "1")).toEqual(await readBy(messages, "1"));
    expect(await readBy(messages, "1")).not.toEqual(await readBy(messages, "2"));
  });

  test("repeated reads eventually return the newest value", async () => {
    const repeatedReads = Array.from({ length: 40 }, (_, n) => reads("n1", 100 + 10 * n)).flat();
    for (const seed of ["1", "2", "3", "4", "5"])
      expect((await readBy([...writes, ...repeatedReads], seed)).at(-1)).toBe(19);
  });

  test("one node's reads do not affect which stale values another node sees", async () => {
    const alone = await readBy([...writes, ...reads("n1")], "1");
    expect(await readBy([...writes, ...reads("n9", 50), ...reads("n1")], "1")).toEqual(alone);
  });
});
