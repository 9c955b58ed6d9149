/**
 * Checks that a result has the same parts in every machine-readable output, and that each field has
 * one name and one type.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import { COST_NAMES } from "../../lib/gossip/measurements.ts";
import type { GossipResult } from "../../lib/gossip/result.ts";
import { experiment } from "../cli/experiment/support.ts";
import { hearsayInProcess } from "../cli/in_process.ts";
import { hearsay, onSharedRedis, tempDirectory } from "../support/hearsay.ts";
import { freshRun, redisUrl } from "../support/redis.ts";

/** Fields whose contents are not results, but stored settings, or statistics by measurement or status. */
const OPAQUE = new Set(["config", "plan", "estimates", "distributions", "statuses"]);

const PARTS = ["measurements", "deliveries", "observation"] as const;

/** The fields that a real result has only if a robot can win. */
const WINNER_FIELDS = ["host", "file", "copy", "bytes", "sha256", "convergedMs"];

const SECRET = "--words 4 --copies 1 --quiet-period 200ms";

const SHARED: Record<Exclude<keyof GossipResult, "observation" | "deliveries">, true> = {
  ending: true,
  measurements: true,
  diedOut: true,
  hasStopped: true,
  messages: true,
  payloadMessages: true,
  messagesWithDeclaredSize: true,
  uploads: true,
  messagesByName: true,
  violations: true,
};

test.for([
  {
    part: "measurements",
    kind: "won",
    status: "converged",
    options: `${SECRET} --protocol flood --loss 0`,
  },
  {
    part: "measurements",
    kind: "died-out",
    status: "died-out",
    options: `${SECRET} --protocol flood --loss 1`,
  },
  {
    part: "measurements",
    kind: "timed-out",
    status: "timed-out",
    options: `${SECRET} --loss 1 --timeout 1s`,
  },
  {
    part: "observation",
    kind: "measured",
    status: "measured",
    options: "--protocol cyclon:rounds=2",
  },
  {
    part: "deliveries",
    kind: "measured",
    status: "measured",
    options: "--protocol flood --words 2 --publish-every 50ms --warm-up 0 --cool-down 500ms",
  },
])(
  "all outputs agree on a run that has $part and has $kind",
  async ({ part, kind, status, options }) => {
    const cwd = tempDirectory();
    const run = freshRun();
    const settings = `--robots 2 ${options}`;
    const canWin = part === "measurements";
    const json = async (line: string) =>
      lastJson((await hearsayInProcess(`${line} --json`.split(" "), { cwd })).stdout);
    const args = `run ${settings} --json${canWin ? " --wait-for-all" : ""}`.split(" ");
    const real = lastJson((await hearsay([...args, ...onSharedRedis(run, cwd)])).stdout);
    const record = JSON.parse(readFileSync(join(cwd, run, "run.json"), "utf8"));
    const snapshot = await json(`status ${run} --redis ${redisUrl()}`);
    const simulated = await json(`sim ${settings} --jobs 1`);
    const traced = await json(`sim ${settings} --trace`);
    const sweep = await json(`sim ${settings} --jobs 1 --seeds 2`);
    const { summary, rows } = await experiment(`${settings} --jobs 1 --seeds 1`, cwd);
    const journal = lastJson(readFileSync(join(cwd, "out.jsonl"), "utf8"));
    const row = Object.fromEntries(
      Object.entries(rows[0]!).map(([name, text]) => [
        camelCase(name),
        name === "seed" ? text : parseCell(text),
      ]),
    );

    expect([real.ending.kind, simulated.ending.kind, row["status"]]).toEqual([kind, kind, status]);
    expect([simulated.seed, row["seed"], row["overload"]]).toEqual(["1", "1", null]);
    expect(
      readFileSync(join(cwd, run, "report.html"), "utf8").match(/ run --[^<]*--seed (\w+)/)?.[1],
    ).toBe(real.seed);
    const { status: verdict, answer, caveats } = record;
    expect({ ...record.result, status: verdict, answer, caveats }).toEqual(real);
    // The coordinator words the reason again once it has the robots' last reports.
    expect({ ...snapshot.ending, reason: "" }).toEqual({ ...real.ending, reason: "" });
    expect(sweep.endings).toEqual({ [kind]: 2 });

    // The same parts: those that the run does not have are absent, not null.
    for (const result of [real, simulated, traced, sweep])
      expect(PARTS.filter((name) => name in result)).toEqual([part]);
    expect(WINNER_FIELDS.filter((name) => name in real)).toEqual(canWin ? WINNER_FIELDS : []);
    expect(
      ["claim", "file", "host", "deliveries", "observation"].filter((name) => name in snapshot),
    ).toEqual(canWin ? ["claim", "file", "host"] : [part]);

    // One name: a real run has every shared field of a simulated one, and the CSV has its reading.
    const shared = Object.fromEntries(Object.entries(traced).filter(([name]) => name in SHARED));
    expect(simulated).toMatchObject(shared);
    expect(shapeOf(real)).toMatchObject(shapeOf(shared) as object);
    if (!canWin) return;
    const { all, end, hasTicks } = simulated.measurements;
    expect([hasTicks, real.measurements!.hasTicks]).toEqual(
      Array(2).fill(!options.includes("flood")),
    );
    expect(row["rounds"]).toBe((hasTicks ? all?.rounds : undefined) ?? null);
    expect(row["timeMs"]).toBe(all?.timeMs ?? null);
    for (const name of [...COST_NAMES, "traffic"])
      expect(row[name], name).toBe((options.includes("flood") ? end : all)?.[name] ?? null);

    // One type: wherever a name appears, at any depth.
    const outputs = [real, record, snapshot, simulated, traced, sweep, summary, journal, row];
    const conflicts = [...Map.groupBy(fieldsOf(outputs), ({ name }) => name)]
      .filter(([, fields]) => new Set(fields.map(({ type }) => type)).size > 1)
      .map(([name]) => name);
    expect(conflicts).toEqual([]);
  },
);

function lastJson(text: string) {
  return JSON.parse(text.trimEnd().split("\n").at(-1)!);
}

function camelCase(name: string): string {
  return name.replaceAll(/_(.)/g, (_, letter: string) => letter.toUpperCase());
}

function parseCell(text: string): unknown {
  if (text === "") return null;
  if (text === "TRUE" || text === "FALSE") return text === "TRUE";
  return Number.isNaN(Number(text)) ? text : Number(text);
}

function typeOf(value: unknown): string {
  if (value === null) return "null";
  return Array.isArray(value) ? "array" : typeof value;
}

/** Replaces the values in nested objects with their types. */
function shapeOf(value: unknown): unknown {
  if (typeOf(value) !== "object") return typeOf(value);
  return Object.fromEntries(Object.entries(value!).map(([name, inner]) => [name, shapeOf(inner)]));
}

/** Lists the fields at every depth, except those that are null. */
function* fieldsOf(value: unknown): Generator<{ name: string; type: string }> {
  if (typeof value !== "object" || value === null) return;
  for (const [name, inner] of Object.entries(value)) {
    if (inner !== null && !Array.isArray(value))
      yield { name: camelCase(name), type: typeOf(inner) };
    if (!OPAQUE.has(name)) yield* fieldsOf(inner);
  }
}
