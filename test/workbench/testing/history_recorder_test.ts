import { describe, expect, test } from "vitest";
import {
  checkHistory,
  type CheckOptions,
  HistoryRecorder,
  type RecordingClient,
  type RecordOptions,
} from "../../../workbench/testing/mod.ts";

function summarize({ history }: HistoryRecorder): string {
  return history.map(({ process, type }) => `${process} ${type}`).join(", ");
}

test("assigns overlapping operations to different processes", async () => {
  const recorder = new HistoryRecorder();
  const slow = recorder.record("read", null, () => recorder.record("read", null, () => 7));
  expect(await slow).toBe(7);
  expect(summarize(recorder)).toBe("0 invoke, 1 invoke, 1 ok, 0 ok");
});

test("rethrows errors, and keeps a client's process after an indeterminate operation", async () => {
  const refused = new Error("refused");
  const recorder = new HistoryRecorder({ isDefiniteFailure: (error) => error === refused });
  for (const error of [refused, new Error("timeout"), refused]) {
    const recorded = recorder.client("a").record("write", 1, () => Promise.reject(error));
    await expect(recorded).rejects.toBe(error);
  }
  expect(summarize(recorder)).toBe("a invoke, a fail, a invoke, a info, a invoke, a fail");
});

test("records JSON copies that later changes do not affect", async () => {
  const recorder = new HistoryRecorder();
  (await recorder.record("read", undefined, () => new Set([1]))).add(2);
  expect(recorder.history.map(({ value }) => value)).toEqual([null, [1]]);
});

test("withholds a history with an unrecordable result, even if the client caught the error", async () => {
  const recorder = new HistoryRecorder();
  await expect(recorder.record("read", null, () => new Date(0))).rejects.toThrow("got Date");
  expect(() => recorder.history).toThrow("got Date");
});

test.each([
  [1, false],
  [2, true],
])("a recorded precondition-failed for a cas from %i is checked", async (from, valid) => {
  const recorder = new HistoryRecorder({ isDefiniteFailure: () => true });
  await recorder.record("write", 1, () => "OK");
  await recorder.record("read", null, () => 1);
  const refusal = Object.assign(new Error("precondition-failed"), { name: "Conflict" });
  await expect(recorder.record("cas", [from, 3], () => Promise.reject(refusal))).rejects.toBe(
    refusal,
  );
  expect(checkHistory(recorder.history, { model: "cas-register" }).valid).toBe(valid);
});

const timeOut = () => Promise.reject(new Error("timeout"));

function transact(client: RecordingClient, f: "r" | "w", key: string, value: number | null) {
  return client.record("txn", [[f, key, f === "r" ? null : value]], () => [[f, key, value]]);
}

describe.each(["causal", "strong-session-snapshot-isolation", "strong-session-serializable"])(
  "sessions under %s",
  (level) => {
    const options = { model: "rw-register", consistencyModels: [level] } as const;

    test.each([
      ["a", false],
      ["b", true],
    ])("after a's write and a timeout, a stale read by %s is valid: %s", async (reader, valid) => {
      const recorder = new HistoryRecorder();
      await transact(recorder.client("a"), "w", "x", 1);
      await expect(recorder.client("a").record("txn", [["w", "y", 1]], timeOut)).rejects.toThrow(
        "timeout",
      );
      await transact(recorder.client(reader), "r", "x", null);
      await transact(recorder.client("c"), "r", "x", 1);
      expect(checkHistory(recorder.history, options).valid).toBe(valid);
    });

    test("an indeterminate write may take effect after the client's next read", async () => {
      const recorder = new HistoryRecorder();
      const client = recorder.client("a");
      await expect(client.record("txn", [["w", "x", 1]], timeOut)).rejects.toThrow("timeout");
      await transact(client, "r", "x", null);
      await transact(client, "r", "x", 1);
      expect(checkHistory(recorder.history, options).valid).toBe(true);
    });
  },
);

test.each<[string, unknown, CheckOptions]>([
  ["txn", [["w", "x", 1]], { model: "rw-register", consistencyModels: ["causal"] }],
  [
    "txn",
    [["append", "x", 1]],
    { model: "list-append", consistencyModels: ["strong-session-PL-2"] },
  ],
  ["add", 1, { model: "set" }],
  ["add", 1, { model: "g-set" }],
  ["send", [["send", "x", 1]], { model: "kafka" }],
])(
  "a check that depends on sessions refuses a %s of %j by an unknown client",
  async (f, input, options) => {
    const recorder = new HistoryRecorder();
    await recorder.record(f, input, () => input);
    const saved = JSON.parse(JSON.stringify(recorder.history)) as typeof recorder.history;
    expect(() => checkHistory(saved, options)).toThrow("recorder.client(name)");
  },
);

const poll = (each: RecordingClient, ...offsets: number[]) =>
  each.record("poll", [["poll"]], () => [["poll", { k: offsets.map((at) => [at, at]) }]]);

test("a consumer may have moved on after an indeterminate poll", async () => {
  const recorder = new HistoryRecorder();
  const client = recorder.client("a");
  for (const at of [0, 1, 2])
    await client.record("send", [["send", "k", at]], () => [["send", "k", [at, at]]]);
  await poll(client, 0);
  await expect(client.record("poll", [["poll"]], timeOut)).rejects.toThrow("timeout");
  await poll(client, 2);
  await poll(recorder.client("b"), 0, 1, 2);
  expect(checkHistory(recorder.history, { model: "kafka" }).anomalies).toEqual([]);
});

test("checks each key on its own", async () => {
  const recorder = new HistoryRecorder();
  const client = recorder.client(0);
  await client.record("write", 1, () => "OK", { key: "x" });
  await client.record("read", null, () => null, { key: "y" });
  await client.record("read", null, () => 1, { key: "x" });
  expect(checkHistory(recorder.history, { model: "register" }).valid).toBe(true);
});

test.each([
  [2, true, true],
  [0, true, false],
  [2, false, "unknown"],
])("a g-counter read of %i with final: %s has the verdict %s", async (value, final, valid) => {
  const recorder = new HistoryRecorder();
  await recorder.client("a").record("add", 2, () => {});
  await recorder.client("b").record("read", null, () => value, { final });
  expect(checkHistory(recorder.history, { model: "g-counter" }).valid).toBe(valid);
});

test("withholds a history in which a client ran two operations at once", async () => {
  const recorder = new HistoryRecorder();
  const read = () => recorder.client("a").record("read", null, () => 1);
  await Promise.allSettled([read(), read()]);
  expect(() => recorder.history).toThrow('the previous operation of client "a" is pending');
});

test.each([
  [{ keys: "x" }, 'unknown option "keys"'],
  [{ key: {} }, "key must be a string or number"],
  [{ final: 1 }, "final must be true or false"],
  ["x", "options must be an object"],
])("rejects the options %j", async (options, message) => {
  const recorder = new HistoryRecorder();
  const recorded = recorder.record("read", null, () => 1, options as RecordOptions);
  await expect(recorded).rejects.toThrow(message);
  expect(() => recorder.history).toThrow(message);
});

test("checkHistory takes an event without f for a transaction, as hearsay check does", () => {
  const steps = [[["w", "x", 1]], [["r", "x", 1]]];
  const history = steps.flatMap((value) =>
    (["invoke", "ok"] as const).map((type) => ({ process: 0, type, value })),
  );
  expect(checkHistory(history, { model: "rw-register" }).valid).toBe(true);
});
