/**
 * Scenarios and reports for the test of a Node.js program, shared by `simulate` and `hearsay sim`.
 * This module does not load the runtime that simulates programs.
 *
 * @module
 */
import { describeRule } from "../../lib/faults/describe.ts";
import type { FaultPlan, Rule } from "../../lib/faults/plan.ts";
import { formatThousands, pluralize } from "../../lib/format.ts";
import { DETERMINISTIC, NOT_SIMULATED } from "../../lib/simulation/exceptions.ts";
import type { SimulationOutcome, Violation } from "../../lib/simulation/outcome.ts";
import { COMMON_DEFAULTS, type Scenario } from "../../lib/simulation/scenario.ts";
import type { Series } from "../../lib/simulation/seeds.ts";
import { cutShortRemark, type Shrunk } from "../../lib/simulation/shrinking.ts";
import type { Tally } from "../../lib/simulation/tally.ts";
import { COLUMNS_DEFAULT, wrapLine } from "../../ui/terminal/wrap.ts";
import type { OutputKind } from "../../lib/storage/write_output.ts";

/** The input of one run of a test. The test itself starts the hosts and asks for faults. */
export interface ProgramScenario extends Scenario {
  readonly system: "program";
  /** Rules that replace those of `injectFaults`, as they do in a saved failure. */
  readonly plan?: FaultPlan | undefined;
  /** Virtual time after which the run fails. @default ten minutes */
  readonly timeLimitMs?: number | undefined;
  /** Path of the test file, relative to the replay file. Only `hearsay sim` records it. */
  readonly file?: string | undefined;
}

/** A series of runs of a test. */
export interface ProgramSeries extends Series, Pick<ProgramScenario, "timeLimitMs"> {}

/** The default scenario of a test. */
export const PROGRAM_SCENARIO: ProgramScenario = { system: "program", ...COMMON_DEFAULTS };

/** Number of trace lines shown before the first fault, from that fault on, and at the end. */
const EXCERPT = { before: 5, after: 9, end: 7 };

/** Matches the trace lines of a Redis host that show a command, or a reply other than an error. */
const REDIS_TRAFFIC = /^(from|to) [a-z0-9.-]+: (?!\(error\) )/;

/** If the faults began sooner than this, their times are close enough to those of the trace. */
const OFFSET_SHOWN_MS = 100;

/** Number of hidden files and addons that a report lists, starting with the latest. */
const PROBES_MAX = 5;

/** A requested kind of fault may fail to fire by chance, but not in this many runs. */
const IDLE_RUNS_MIN = 10;

/** Describes a rule in terms of hosts. */
export function describeHostRule(rule: Rule): string {
  const text = describeRule(rule).replace("its share", "its disk");
  const hosts = text.replace(/\b(a|all|one|bridge) robot(s?)\b/g, "$1 host$2");
  return rule.kind === "power-cut" ? `power cut: ${hosts}` : hosts;
}

export function describeFailure({ checker, atMs, what }: Violation): string {
  return checker === DETERMINISTIC ? what : `at ${formatThousands(Math.round(atMs))} ms ${what}`;
}

/** Formats every line of a run's trace. */
export function traceLines({ lines = [] }: SimulationOutcome): string[] {
  const columns = lines.reduce((max, { host }) => Math.max(max, host.length), 0);
  return lines.map(
    ({ atMs, host, text }) => `${atMs.toFixed(1).padStart(8)} ms  ${host.padEnd(columns)}  ${text}`,
  );
}

/** A file with the result of {@linkcode traceLines}. */
export const TRACE_OUTPUT: OutputKind = {
  name: "a trace",
  matches: (start) => /^( *\d+\.\d ms {2}|\n$)/.test(start),
};

/** Lists the seeded faults of a run and how often each one fired. */
export function seededFaultLines({ injected, fired }: SimulationOutcome): string[] {
  return (injected?.plan.rules ?? []).map(
    (rule, index) =>
      `${index + 1}. ${describeHostRule(rule)} (fired ${pluralize(fired[index]!, "time")})`,
  );
}

/** Formats a failed run as paragraphs: the error, any seeded faults, and an excerpt of the trace. */
export function failureParagraphs(
  failure: Shrunk<{ readonly scenario: Scenario; readonly outcome: SimulationOutcome }>,
): string[] {
  const { scenario, outcome, attempts } = failure;
  const { injected, violations, traceHash, stack = [] } = outcome;
  const all = outcome.lines ?? [];
  // The clients of Redis poll it so often that their commands would hide everything else.
  const lines = outcome.redis ? all.filter(({ text }) => !REDIS_TRAFFIC.test(text)) : all;
  const trace = traceLines({ ...outcome, lines }).map((line) =>
    line.length < COLUMNS_DEFAULT ? line : `${line.slice(0, COLUMNS_DEFAULT - 1)}…`,
  );
  const faultIndex = lines.findIndex(({ atMs }) => atMs >= (injected?.firstFiredMs ?? Infinity));
  const { before, after, end } = EXCERPT;
  const skipped = faultIndex < 0 ? 0 : trace.length - end - (faultIndex + after);
  const excerpt =
    skipped > 1
      ? [
          ...trace.slice(Math.max(0, faultIndex - before), faultIndex + after),
          `       … ${pluralize(skipped, "line")}`,
          ...trace.slice(-end),
        ]
      : trace.slice(-(before + after + end + 1));
  const faults = seededFaultLines(outcome).map((line) => `  ${line}`);
  const startMs = Math.round(injected?.startMs ?? 0);
  if (faults.length > 0 && startMs >= OFFSET_SHOWN_MS)
    faults.push(
      `  Their times count from ${formatThousands(startMs)} ms, when injectFaults was called.`,
    );
  const omission = lines.length < all.length ? ", without Redis commands" : "";
  const shrinking = attempts > 0 ? `, shrunk in ${pluralize(attempts, "attempt")}` : "";
  const title = `seeded faults${cutShortRemark(failure) || shrinking}:`;
  return [
    [wrap([`seed ${scenario.seed} failed ${describeFailure(violations[0]!)}`]), ...stack].join(
      "\n",
    ),
    ...probeParagraphs(outcome),
    ...(injected === undefined
      ? []
      : [wrap([faults.length > 0 ? title : `${title} none`, ...faults])]),
    [
      `${excerpt.length < all.length ? "excerpt of " : ""}trace ${traceHash}${omission}:`,
      ...excerpt,
    ].join("\n"),
  ];
}

/** Lists what the simulation hid from the program, which may be what it failed for. */
function probeParagraphs({ lines = [] }: SimulationOutcome): string[] {
  const probes = lines.filter(({ text }) => text.startsWith(NOT_SIMULATED));
  const listed = new Set(probes.map(({ text }) => `  ${text.slice(NOT_SIMULATED.length)}`));
  const title = "not simulated, in case the program needs it:";
  return listed.size === 0 ? [] : [wrap([title, ...[...listed].slice(-PROBES_MAX)])];
}

function wrap(lines: readonly string[]): string {
  return lines.map((line) => wrapLine(line, COLUMNS_DEFAULT)).join("\n");
}

/** Returns why runs that all passed have tested too little, and what to change. */
export function whyEvidenceIsMissing({ evidence }: Tally): string | undefined {
  if (evidence === undefined) return undefined;
  const { sometimes, requirements, requestedKinds, faults } = evidence;
  const missing = Object.keys(sometimes).filter((name) => sometimes[name] === 0);
  if (missing.length > 0) {
    const names = missing.map((name) => JSON.stringify(name)).join(", ");
    return `${names} happened in no seed; try more seeds, or longer outages with the outageMs option of injectFaults`;
  }
  const unmet = Object.keys(requirements).find((reason) => requirements[reason] === 0);
  const idle = Object.keys(requestedKinds).filter(
    (kind) => requestedKinds[kind]! >= IDLE_RUNS_MIN && faults[kind]!.fired === 0,
  );
  if (unmet !== undefined || idle.length === 0) return unmet;
  return `${idle.join(", ")} never fired; add work that it can affect, or remove it from kinds`;
}
