/**
 * Checks the published histories of elle-cli, Knossos and Porcupine, and compares the CPU time with
 * Porcupine's. It needs Go, and clones of the three projects in the directory `PUBLIC_HISTORIES`.
 * A second benchmark compares the two on histories that were recorded from Redis.
 *
 * @module
 */
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, existsSync, globSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { operationsOf } from "../workbench/checkers/history.ts";
import { median } from "../tools/statistics.ts";
import { atMost, type Benchmark, type Measurement, type Row } from "./benchmark.ts";
import { temporaryDirectory } from "./command.ts";
import { readHistory } from "./checkers_histories.ts";
import type { FilesRequest, TimedVerdicts } from "./checkers_peer.ts";
import { Peer } from "./peer.ts";
import { figure } from "./report.ts";
import { interleave, ratio } from "./rounds.ts";

const CLI = join(import.meta.dirname, "../bin/hearsay.mjs");
const RECORDED = join(import.meta.dirname, "../test/oracle/recorded");

/** Number of times that each process checks its files. V8 is still compiling in the first half. */
const PASSES = 12;

/** Files with the verdicts that their project expects, and the arguments of `hearsay check`. */
interface Suite {
  readonly name: string;
  readonly cases: readonly {
    readonly file: string;
    readonly args: string;
    readonly valid: boolean;
  }[];
}

export const checkPublicHistories: Benchmark = {
  name: "checkers:public",
  description: "verdicts on public files, and CPU time vs. Porcupine",
  async run({ quick, progress }) {
    const root = process.env["PUBLIC_HISTORIES"];
    if (root === undefined || !hasGo()) return skipped("public files");
    const suites = suitesIn(resolve(root));
    const rows = suites.flatMap((suite) => {
      progress(suite.name);
      return [verdictRow(suite, true), verdictRow(suite, false)];
    });
    using directory = temporaryDirectory();
    const porcupine = buildPorcupine(directory.path, resolve(root, "porcupine"));
    const all = suites.flatMap(({ cases }) => cases.map(({ file }) => file));
    for (const [label, pattern, model, limit] of TIMED) {
      progress(label);
      const files = all.filter((file) => pattern.test(file));
      rows.push(
        ...(await timeRows(
          label,
          { files, model, passes: PASSES },
          porcupine,
          limit,
          quick ? 1 : 5,
        )),
      );
    }
    return { rows };
  },
};

/** Porcupine does not finish these histories, and its memory grows by about 100 MB per second. */
const PORCUPINE_TIMEOUT_MS = 5000;

export const checkRecordedHistories: Benchmark = {
  name: "checkers:recorded",
  description: "histories of 50 Redis clients, CPU time vs. Porcupine",
  async run({ quick, progress }) {
    const root = process.env["PUBLIC_HISTORIES"];
    if (root === undefined || !hasGo()) return skipped("recorded histories");
    using directory = temporaryDirectory();
    const porcupine = buildPorcupine(directory.path, resolve(root, "porcupine"));
    const rows: Row[] = [];
    for (const name of ["register", "kv"] as const) {
      const label = `Redis ${name}, 2,000 operations, 50 clients`;
      progress(label);
      const files = [join(RECORDED, `redis_${name}_50.jsonl.gz`)];
      const request = {
        files,
        model: name === "kv" ? name : "cas-register",
        passes: PASSES,
      } as const;
      rows.push(
        ...(await timeRows(label, request, porcupine, 0.1, quick ? 1 : 5, PORCUPINE_TIMEOUT_MS)),
      );
    }
    return { rows };
  },
};

function hasGo(): boolean {
  return spawnSync("go", ["version"]).error === undefined;
}

function skipped(label: string): Measurement {
  const skipReason = "needs Go and PUBLIC_HISTORIES (see bench/README.md)";
  return { rows: [{ label, ours: "", value: 0, unit: "count", skipReason }] };
}

const TIMED: readonly (readonly [
  label: string,
  files: RegExp,
  FilesRequest["model"],
  limit?: number,
])[] = [
  ["etcd", /etcd_\d+\.log$/, "cas-register", 1],
  ["Knossos", /knossos\/data\/cas-register/, "cas-register", 3],
  ["kv c50-ok", /c50-ok/, "kv", 3],
  ["kv c50-bad", /c50-bad/, "kv"],
  ["kv c50-ok, user-defined model", /c50-ok/, "user-defined kv", 3],
  ["kv c50-bad, user-defined model", /c50-bad/, "user-defined kv"],
];

/** Reads the expected verdicts from each project's own tests and directory names. */
function suitesIn(root: string): Suite[] {
  const matches = (file: string, pattern: RegExp) => [
    ...readFileSync(join(root, file), "utf8").matchAll(pattern),
  ];
  const named = (pattern: string, args: string) =>
    globSync(pattern, { cwd: root }).map((file) => ({
      file: join(root, file),
      args,
      valid: /good|-ok/.test(file),
    }));
  const elle = matches("elle-cli/test.sh", /^run_test (\d) "(.*?) +(histories\S+)(.*)"/gm).map(
    ([, code, before, file, after]) => ({
      file: join(root, "elle-cli", file!),
      // The other options control Elle's plots and its time limit.
      args: before! + (after!.includes("--consistency-models") ? after : ""),
      valid: code === "0",
    }),
  );
  const etcd = matches("porcupine/porcupine_test.go", /^\tcheckJepsen\(t, (\d+), (\w+)\)/gm).map(
    ([, number, valid]) => ({
      file: join(root, `porcupine/test_data/jepsen/etcd_${number!.padStart(3, "0")}.log`),
      args: "--model cas-register",
      valid: valid === "true",
    }),
  );
  const knossos = [
    ...named("knossos/data/cas-register/*/*.edn", "--model cas-register"),
    ...named("knossos/data/multi-register/*/*.edn", "--model multi-register --initial-value 0"),
    ...named("knossos/data/mutex/*/*.edn", "--model mutex"),
  ];
  return [
    { name: "elle-cli", cases: elle.filter(({ file }) => existsSync(file)) },
    { name: "Knossos", cases: knossos },
    { name: "Porcupine", cases: [...etcd, ...named("porcupine/test_data/kv/*", "--model kv")] },
  ];
}

function verdictRow({ name, cases }: Suite, isCompat: boolean): Row {
  const outcomes = [...Map.groupBy(cases, ({ args }) => args)].flatMap(([args, group]) => {
    const flags = [...args.split(/ +/), "--json", ...(isCompat ? ["--compat"] : [])];
    const command = [CLI, "check", ...group.map(({ file }) => file), ...flags];
    const { stdout } = spawnSync(process.execPath, command, {
      encoding: "utf8",
      maxBuffer: 2 ** 28,
    });
    if (stdout === "") return group.map(() => "unsupported");
    const { files } = JSON.parse(stdout) as { files: { valid: unknown; error?: string }[] };
    return files.map(({ valid, error }, at) => {
      if (valid === group[at]!.valid) return "as expected";
      return error === undefined ? (valid === "unknown" ? valid : "opposite") : "refused";
    });
  });
  const counts = [...Map.groupBy(outcomes, String)].map(
    ([outcome, { length }]) => `${length} ${outcome}`,
  );
  return {
    label: `${name}, ${cases.length} checks, ${isCompat ? "--compat" : "strict"}: other verdicts`,
    ours: counts.join(", "),
    value: outcomes.filter((outcome) => outcome !== "as expected").length,
    unit: "count",
    ...(isCompat && { target: atMost(0) }),
  };
}

function buildPorcupine(directory: string, source: string): string {
  const name = "github.com/anishathalye/porcupine";
  cpSync(join(import.meta.dirname, "porcupine"), directory, { recursive: true });
  const module = `module driver\ngo 1.21\nrequire ${name} v1.0.0\nreplace ${name} => ${JSON.stringify(source)}\n`;
  writeFileSync(join(directory, "go.mod"), module);
  execFileSync("go", ["build"], { cwd: directory, stdio: "inherit" });
  return join(directory, "driver");
}

/** @param timeoutMs If given, Porcupine makes only one pass, and gives up after this time. */
async function timeRows(
  label: string,
  request: FilesRequest,
  porcupine: string,
  limit: number | undefined,
  roundCount: number,
  timeoutMs?: number,
): Promise<Row[]> {
  const histories = await Promise.all(request.files.map(porcupineOperations));
  const model = request.model.endsWith("kv") ? "kv" : "register";
  const rounds = timeoutMs === undefined ? PASSES : 1;
  const input = JSON.stringify({ model, initial: NIL, rounds, timeoutMs, histories });
  const { ours, theirs } = await interleave<"ours" | "theirs", TimedVerdicts>(roundCount, {
    async ours() {
      const peer = new Peer("checkers_peer.ts", {});
      return await peer.request<TimedVerdicts>(request).finally(() => peer.end());
    },
    theirs: () => JSON.parse(execFileSync(porcupine, { input, encoding: "utf8" })) as TimedVerdicts,
  });
  const isUndecided = theirs[0]!.verdicts.includes("unknown");
  if (timeoutMs !== undefined && ours[0]!.verdicts.includes("unknown"))
    throw new Error(`hearsay did not decide ${label}`);
  if (
    ours[0]!.verdicts.some((valid, at) => valid !== "unknown" && theirs[0]!.verdicts[at] === !valid)
  )
    throw new Error(`hearsay and Porcupine disagree on ${label}`);
  return [true, false].map((isFirst) => {
    const [oursMs, theirsMs] = [ours, theirs].map((results) =>
      results.map(({ timesMs }) =>
        isFirst || timesMs.length === 1 ? timesMs[0]! : median(timesMs.slice(PASSES / 2)),
      ),
    ) as [number[], number[]];
    return {
      label: `CPU, ${label}, ${isFirst ? "first pass" : "warm"}`,
      ours: `${figure(median(oursMs))} ms`,
      baseline: `${figure(median(theirsMs))} ms Porcupine${isUndecided ? ", undecided" : ""}`,
      ...ratio(oursMs, theirsMs),
      ...(limit !== undefined && { target: atMost(limit) }),
    };
  });
}

/** Stands for nil in the Go program's registers, which hold integers. */
const NIL = -1;

/** Converts a history for porcupine/main.go, without the operations that cannot affect the verdict. */
async function porcupineOperations(file: string): Promise<object[]> {
  const { history } = await readHistory(file);
  return operationsOf(history)
    .filter(({ f, type }) => type === "ok" || (type === "info" && f !== "read" && f !== "get"))
    .map(({ f, key, type, argument, value, invokedAt, completedAt }) => {
      const isKnown = type === "ok";
      const operand = (f === "read" || f === "get" ? value : argument) ?? NIL;
      const [from, to] = Array.isArray(operand) ? operand : [operand, operand];
      const values = typeof operand === "string" ? { text: operand } : { from, to };
      return {
        f,
        key,
        ...values,
        isKnown,
        call: invokedAt,
        return: isKnown ? completedAt : history.length,
      };
    });
}
