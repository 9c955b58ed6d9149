/** Compares every measured column of an experiment with a recount from the trace of the row's command. */
import { copyFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import { SPREADING_PROTOCOL_NAMES } from "../../support/protocols.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { LONG, runs } from "../../support/runs.ts";
import { hearsayInProcess } from "../in_process.ts";
import {
  publishersOf,
  recount,
  recountDeliveredFrom,
  recountObserved,
  recountObservedSpread,
  recountStream,
} from "./recount.ts";
import { experiment } from "./support.ts";

const PROTOCOLS = [...SPREADING_PROTOCOL_NAMES, "forward.mjs"];

/** The columns that the recount need not have. A new column fails the tests until one of them has it. */
const UNMEASURED = new Set([
  ..."robots protocol topology words copies loss kill_every_ms crash crash_at_ms".split(" "),
  ..."publish_every_ms warm_up_ms cool_down_ms chunk_bytes latency bandwidth".split(" "),
  ..."target_coverage mode seed run_verdict cut_off overload note directory command".split(" "),
]);

test.each([
  ["--loss 0", "converged"],
  ["--loss 0.4", "died-out"],
  ["--kill-every 300ms", "converged"],
  ["--kill-every 20ms --coverage 0.5", "converged"],
  ["--crash 0.1,0.7", "disconnected"],
  ["--crash 0.3 --crash-at 12ms,250ms", "converged"],
])("the rows match their traces with %s, and include the status %s", async (options, status) => {
  expect(await compareRows(24, `${options} --words 1,5 --seeds ${runs(1, 20)}`)).toContain(status);
});

// At this size, an experiment stores the robots differently from a traced run.
test("the rows of 1,000 robots match their traces under all faults at once", LONG, async () => {
  const faults = "--loss 0.1 --kill-every 100ms --crash 0.1 --crash-at 30ms";
  expect(await compareRows(1000, `${faults} --coverage 0.99 --words 3 --seeds 1`)).toContain(
    "converged",
  );
});

test.each(["--loss 0.2 --kill-every 300ms", "--crash 0,0.3 --crash-at 0,250ms"])(
  "the rows of observed runs match their traces with %s",
  async (faults) => {
    const { rows } = await experiment(
      `--protocol push-sum,cyclon:rounds=7:observeEvery=3,swim:rounds=30 --robots 12 ${faults} --seeds ${runs(1, 20)} --jobs 1`,
    );
    for (const { status, command, ...row } of rows) {
      const { stdout, code } = await hearsayInProcess([
        ...command!.split(" ").slice(1),
        "--trace",
        "--json",
      ]);
      expect(code, command).toBe(status === "measured" ? 0 : 3);
      const filled = Object.fromEntries(Object.entries(row).filter(([, cell]) => cell !== ""));
      expect(measuredCells(filled), command).toEqual(measuredCells(recountObserved(stdout, 12)));
    }
  },
);

test.each([
  "--loss 0,0.4",
  "--kill-every 300ms,40ms",
  "--crash 0.3 --crash-at 0,3500ms --copies 1,2",
  "--loss 0.2 --kill-every 200ms --crash 0.2 --latency 20ms..80ms --chunk-bytes 30000",
])("the rows of streams match their traces with %s", async (options) => {
  expect(await compareStreams(16, `${options} --seeds ${runs(1, 20)}`)).toEqual(["measured"]);
});

/** Rumor mongering with an observer that is done in round `doneRound`. */
const OBSERVED_RUMOR = `import { rumor } from "hearsay/protocol";
export default { ...rumor, parameters: { ...rumor.parameters, doneRound: 0 },
  start: (robot, parameters) => ({ ...rumor.start(robot, parameters), report: () => robot.known.length }),
  observe: (_, { doneRound }) => (reports, round) =>
    ({ most: Math.max(...reports.values()), done: doneRound > 0 ? round >= doneRound : undefined }),
};`;

test.each(["--loss 0,0.4", "--crash 0.3 --crash-at 0,250ms", "--kill-every 300ms"])(
  "the rows of observed words match their traces with %s",
  async (faults) => {
    const cwd = tempDirectory();
    writeFileSync(join(cwd, "rumor.mjs"), OBSERVED_RUMOR);
    const { rows } = await experiment(
      `--protocol rumor.mjs:rounds=30,rumor.mjs:doneRound=4 --robots 16 --words 1,3 ${faults} --seeds ${runs(1, 20)} --jobs 1`,
      cwd,
    );
    for (const { status, ...row } of rows) {
      const args = [...row["command"]!.split(" ").slice(1), "--trace", "--json"];
      const { stdout } = await hearsayInProcess(args, { cwd });
      const settings = { robots: 16, words: Number(row["words"]), hasTicks: true };
      const expected = {
        ...recountObservedSpread(stdout, settings),
        ...recountObserved(stdout, 16),
      };
      expect(status).toBe("measured");
      expect(measuredCells(row), row["command"]).toEqual(measuredCells(expected));
    }
  },
);

test.each(["--loss 0,0.5", "--crash 0.3 --crash-at 0,3500ms", "--kill-every 300ms"])(
  "the rows of observed streams match their traces with %s",
  async (faults) => {
    const cwd = tempDirectory();
    writeFileSync(join(cwd, "rumor.mjs"), OBSERVED_RUMOR);
    copyFileSync(
      new URL("../../../docs/examples/silent_peers.mjs", import.meta.url),
      join(cwd, "silent.mjs"),
    );
    const stream = { robots: 16, words: 7, everyMs: 150, warmUpMs: 3000 };
    const { rows } = await experiment(
      `--protocol rumor.mjs,rumor.mjs:doneRound=41,silent.mjs:silent=0.75 --robots 16 --topology random-regular:degree=4 --words 7 --publish-every 150ms --warm-up 3s --cool-down 950ms,6s ${faults} --seeds ${runs(1, 20)} --jobs 1`,
      cwd,
    );
    for (const row of rows) {
      const args = [...row["command"]!.split(" ").slice(1), "--trace", "--json"];
      const { stdout } = await hearsayInProcess(args, { cwd });
      const isSilent = row["protocol"]!.startsWith("silent");
      const settings = { ...stream, coolDownMs: Number(row["cool_down_ms"]) };
      const expected = {
        most: undefined,
        honest_delivered: undefined,
        ...recountObserved(stdout, 16),
        ...recountStream(stdout, settings, publishersOf(stdout), {
          isCutOff: row["cut_off"] !== "",
          promisesConvergence: false,
          upkeep: isSilent ? ["subscribe", "dial", "ping", "graft", "prune"] : [],
        }),
        // A restart makes a robot forget its words, and with them the count that it reports.
        ...(isSilent &&
          !faults.includes("kill") && {
            honest_delivered: recountDeliveredFrom(stdout, stream, 12),
          }),
      };
      expect(measuredCells(row), row["command"]).toEqual(measuredCells(expected));
    }
  },
);

test("the rows of a stream to 1,000 robots match their traces", LONG, async () => {
  const faults = "--loss 0.1 --kill-every 20ms --crash 0.1";
  expect(await compareStreams(1000, `${faults} --seeds 1`)).toEqual(["measured"]);
});

test.each(["words", "stream", "observer"])(
  "the rows of runs with declared sizes and %s match their traces",
  async (kind) => {
    const cwd = tempDirectory();
    writeFileSync(
      join(cwd, "sized.mjs"),
      `export default {
      ${kind === "observer" ? "observe: () => () => ({ one: 1 })" : "promisesConvergence: false"},
      parameters: { isMixed: false },
      start(robot, { isMixed }) {
        function forward(words) {
          for (const peer of robot.neighbors) {
            const sizeBytes = isMixed && peer % 2 === 0 ? undefined : 1e8 * (peer - 1);
            robot.send(peer, "block", { words, sizeBytes });
          }
        }
        ${kind === "stream" ? "" : "forward(robot.known);"}
        return {
          onMessage: ({ learned }) => learned.length > 0 && forward(learned),
          ${kind === "observer" ? "report: () => 0" : ""}
        };
      },
    };`,
    );
    const stream = { robots: 8, words: 3, everyMs: 150, warmUpMs: 1000, coolDownMs: 5000 };
    const options =
      kind === "stream" ? " --words 3 --publish-every 150ms --warm-up 1s --cool-down 5s" : "";
    const { rows } = await experiment(
      `--protocol sized.mjs,sized.mjs:isMixed=true --robots 8 --loss 0.1 --seeds ${runs(1, 20)} --jobs 1${options}`,
      cwd,
    );
    expect(new Set(rows.map((row) => row["declared_sizes"]))).toEqual(new Set(["all", "some"]));
    for (const { protocol_isMixed: _, ...row } of rows) {
      const args = [...row["command"]!.split(" ").slice(1), "--trace", "--json"];
      const { stdout } = await hearsayInProcess(args, { cwd });
      const gossip = { promisesConvergence: false, hasTicks: false, isCutOff: false, upkeep: [] };
      const expected =
        kind === "observer"
          ? { ...recountObserved(stdout, 8), status: "measured" }
          : kind === "stream"
            ? recountStream(stdout, stream, publishersOf(stdout), gossip)
            : recount(stdout, { ...gossip, robots: 8, words: 1, targetCoverage: 1, edges: [] });
      expect(measuredCells(row), row["command"]).toEqual(measuredCells(expected));
    }
  },
);

/** Checks each row of an experiment with all protocols in a stream, and returns the distinct statuses. */
async function compareStreams(robots: number, options: string): Promise<string[]> {
  const stream = { robots, words: 7, everyMs: 150, warmUpMs: 3000 };
  const { rows } = await experiment(
    `--protocol anti-entropy,rumor,flood,plumtree,gossipsub --robots ${robots} --topology random-regular:degree=6 --words 7 --publish-every 150ms --warm-up 3s --cool-down 900ms,6s ${options} --jobs 1`,
  );
  for (const row of rows) {
    const args = [...row["command"]!.split(" ").slice(1), "--trace", "--json"];
    const { stdout, code } = await hearsayInProcess(args);
    expect(code, row["command"]).toBe(0);
    const publishers = publishersOf(stdout);
    expect(publishers.size, row["command"]).toBe(7 * Number(row["copies"]));
    const expected = recountStream(
      stdout,
      { ...stream, coolDownMs: Number(row["cool_down_ms"]) },
      publishers,
      {
        isCutOff: row["cut_off"] !== "",
        promisesConvergence: row["protocol"] === "anti-entropy",
        upkeep:
          row["protocol"] === "gossipsub" ? ["subscribe", "dial", "ping", "graft", "prune"] : [],
      },
    );
    expect(measuredCells(row), row["command"]).toEqual(measuredCells(expected));
  }
  return [...new Set(rows.map((row) => row["status"]!))];
}

/** Checks each row of an experiment with all protocols on a ring with chords, and returns the statuses. */
async function compareRows(robots: number, options: string): Promise<string[]> {
  const cwd = tempDirectory();
  const edges = Array.from({ length: robots }, (_, a) =>
    [a + 1, 7 * a + 3].map((b) => [a, b % robots] as const),
  ).flat();
  writeFileSync(join(cwd, "edges.txt"), edges.map((edge) => edge.join(" ")).join("\n"));
  copyFileSync(
    new URL("../../../docs/examples/forward.mjs", import.meta.url),
    join(cwd, "forward.mjs"),
  );
  const { rows } = await experiment(
    `--protocol ${PROTOCOLS.join()} --topology edges.txt ${options} --jobs 1`,
    cwd,
  );
  for (const row of rows) {
    const args = [...row["command"]!.split(" ").slice(1), "--trace", "--json"];
    const { stdout, code } = await hearsayInProcess(args, { cwd });
    // Under heavy churn, `sim` is inconclusive, because it waits for every robot.
    expect([0, 3], row["command"]).toContain(code);
    const expected = recount(stdout, {
      robots,
      edges,
      words: Number(row["words"]),
      targetCoverage: Number(row["target_coverage"]),
      promisesConvergence: row["protocol"] === "anti-entropy",
      hasTicks: !["flood", "forward.mjs"].includes(row["protocol"]!),
    });
    expect(measuredCells(row), row["command"]).toEqual(measuredCells(expected));
  }
  return rows.map((row) => row["status"]!);
}

/** Gives all numbers the same precision, which removes floating-point error. */
function measuredCells(row: Record<string, string | number | undefined>): object {
  return Object.fromEntries(
    Object.entries(row)
      .filter(([name]) => !UNMEASURED.has(name))
      .map(([name, cell = ""]) => [
        name,
        /^\d/.test(String(cell)) ? Number(cell).toFixed(9) : cell,
      ]),
  );
}
