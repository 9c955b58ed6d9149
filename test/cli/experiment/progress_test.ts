/** Tests the progress of an experiment, whose runs take a scripted time. */
import { expect, onTestFinished, test, vi } from "vitest";
import type { RowJournal } from "../../../lab/experiment/journal.ts";
import type { ExperimentRow, RunBatch } from "../../../lab/experiment/rows.ts";
import { type ExperimentRunner, runBatches } from "../../../lab/experiment/runner.ts";
import { sleep } from "../../../lib/platform/deadline.ts";
import { ExperimentProgress } from "../../../cli/experiment/progress.ts";

test("shows the current round, and the time left only once every combination has been timed", async () => {
  vi.useFakeTimers();
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => {
    write.mockRestore();
    vi.useRealTimers();
  });
  const batches = [6, 300].map((robots) => ({
    mode: "real",
    seeds: [1, 2],
    combination: { settings: { robots } },
  })) as unknown as RunBatch[];
  const journal = {
    get: () => undefined,
    rowsOf: () => [],
    add: () => {},
  } as unknown as RowJournal;
  const runner: ExperimentRunner = {
    jobs: 1,
    async run(_combination, _seed, watch) {
      watch({ unfinished: { round: 1200, curve: [] } });
      await sleep(11_000);
      return {} as ExperimentRow;
    },
    stop: async () => {},
  };
  const progress = new ExperimentProgress(batches, journal, runner);
  const done = runBatches(batches, runner, journal, progress, new AbortController().signal);
  await vi.advanceTimersByTimeAsync(44_000);
  await done;
  const output = write.mock.calls.join("");
  expect(output).toContain("1 of 4 real runs, round 1,200, 15 s so far");
  expect(output).toContain("2 of 4 real runs, round 1,200, about 14 s left");
});
