import { expect, test } from "vitest";
import { checkHistory, HistoryRecorder } from "../../../lab/testing/mod.ts";

function summarize({ history }: HistoryRecorder): string {
  return history.map(({ process, type }) => `${process} ${type}`).join(", ");
}

test("assigns overlapping operations to different processes", async () => {
  const recorder = new HistoryRecorder();
  const slow = recorder.record("read", null, () => recorder.record("read", null, () => 7));
  expect(await slow).toBe(7);
  expect(summarize(recorder)).toBe("0 invoke, 1 invoke, 1 ok, 0 ok");
});

test("rethrows errors and retires a process after an indeterminate operation", async () => {
  const refused = new Error("refused");
  const recorder = new HistoryRecorder({ isDefiniteFailure: (error) => error === refused });
  for (const error of [refused, new Error("timeout"), refused])
    await expect(recorder.record("write", 1, () => Promise.reject(error))).rejects.toBe(error);
  expect(summarize(recorder)).toBe("0 invoke, 0 fail, 0 invoke, 0 info, 1 invoke, 1 fail");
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
  const refusal = new Error("precondition-failed");
  await expect(recorder.record("cas", [from, 3], () => Promise.reject(refusal))).rejects.toBe(
    refusal,
  );
  expect(checkHistory(recorder.history, { model: "cas-register" }).valid).toBe(valid);
});
