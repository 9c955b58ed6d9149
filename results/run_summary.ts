/**
 * Prints the outcome of a real run.
 *
 * @module
 */
import { existsSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { printableJson } from "../ui/terminal/printable.ts";
import { shellCommand } from "../lib/platform/shell_command.ts";
import { ownProgram } from "../lib/platform/own_command.ts";
import type { RunVerdict } from "../lib/gossip/result.ts";
import type { RealRunFacts } from "./facts.ts";
import { rowsOf, type SummaryRow, summaryRows } from "./rows.ts";
import { describeHosts, type RunResult, type SecretFile } from "./run_result.ts";
import { caveatRows, STATUS_STYLES } from "./verdict.ts";
import { pluralize, formatList, formatThousands, formatDuration } from "../lib/format.ts";
import type { Glyphs } from "../ui/terminal/glyphs.ts";
import {
  type TerminalLine,
  printableLine,
  renderLine,
  type TextSpan,
  span,
  wrapItems,
} from "../ui/terminal/line.ts";
import { glyphsOf, hasColor } from "../ui/terminal/terminal.ts";
import { plainText } from "../ui/terminal/text.ts";
import { columnsOf, printText, printNotice, wrapLine } from "../ui/terminal/wrap.ts";
import { observationLines } from "./observation_lines.ts";
import { describeNetwork } from "../lib/gossip/network.ts";
import { formatTopology } from "../lib/gossip/topology.ts";
import type { NodeLabels } from "../lib/tables/node_labels.ts";
import { PACKAGE_ROOT } from "../lib/platform/paths.ts";
import { DEFAULT_PROTOCOL, formatProtocol } from "../robots/protocols/choice.ts";
import { describeTimedFault, lastsThroughout } from "../lib/faults/describe.ts";

const LABEL_COLUMNS = 12;

/** Width at which a list wraps, so that it fits a terminal of 80 columns. */
const LIST_COLUMNS_MAX = 65;

/** Covers all of a log at the default level, without decoding a large debug log. */
const LOG_TAIL_BYTES = 1024 * 1024;

/** More hosts than this are counted instead of named. The report names all of them. */
const NAMED_HOSTS_MAX = 8;

/** The faults that began or ended during the run. More would push the answer off the screen. */
const LISTED_CHANGES_MAX = 10;

/** Docker names a host after the ID of its container, which tells a reader nothing. */
const CONTAINER_ID = /^[0-9a-f]{12}$/;

export interface RunOutcome {
  readonly facts: RealRunFacts;
  readonly verdict: RunVerdict;
  /** Which of the run's faults were demonstration faults, if any. */
  readonly demonstrationFaults?: "all" | "some" | undefined;
  readonly directory: string;
  /** Whether report.html could not be written to `directory`. @default false */
  readonly isReportMissing?: boolean;
  /** Whether any robot ran on a host other than the coordinator's. */
  readonly hasRemoteRobots: boolean;
  /** Maps each fault that fired and is not in `result.messages` to how often it did. @default none */
  readonly processFaults?: ReadonlyMap<string, string>;
}

/** Prints the summary or the JSON on stdout, and the caveats on stderr. A cause comes last of all. */
export function printOutcome(outcome: RunOutcome, json: boolean, labels?: NodeLabels): void {
  const { env, stdout } = process;
  const color = hasColor(stdout, env);
  const print = (lines: TerminalLine[]): void =>
    printText(lines.map((line) => `${renderLine(printableLine(line), color)}\n`).join(""));
  const [notes, causes] = noticesOf(outcome);
  if (json)
    stdout.write(
      `${printableJson({ ...outcome.verdict, ...outcome.facts.result, labels: labels?.toArray() })}\n`,
    );
  else print(outcomeLines(outcome, glyphsOf(env)));
  for (const line of notes) printNotice(line);
  if (!json) print(closingLines(outcome, env));
  for (const line of causes) printNotice(line);
}

/** Returns the number of terminal lines that the summary and its notes take. */
export function summaryHeight(outcome: RunOutcome, glyphs: Glyphs, columns: number): number {
  const lines = [...outcomeLines(outcome, glyphs), ...closingLines(outcome, process.env)];
  return [
    ...lines.map((line) => renderLine(line, false)),
    ...noticesOf(outcome)
      .flat()
      .map((notice) => `hearsay: ${notice}`),
  ].flatMap((line) => wrapLine(line, columns).split("\n")).length;
}

/** Returns the answer and the figures behind it. Rows that would only say that all is well are omitted. */
export function outcomeLines(outcome: RunOutcome, glyphs: Glyphs): TerminalLine[] {
  const { facts, verdict, hasRemoteRobots } = outcome;
  const { result } = facts.real;
  const { observation, file } = result;
  const space = { glyphs, indent: 3, columns: columnsOf(process.stdout) - 1 };
  const table = observation ? observationLines(observation, space) : [];
  const rows = rowsOf([
    ["file", file !== undefined && describeFile(result as SecretFile, hasRemoteRobots)],
    ["copy", result.copy && result.copy !== file && displayPath(result.copy)],
    ["observed", observation && table.length === 0 && "no rounds"],
    ...summaryRows(facts, verdict),
    ...realRows(outcome),
  ]);
  return [
    [],
    headlineOf(outcome, glyphs),
    ...table,
    ...rows.flatMap(([label, phrases]) =>
      wrapItems(
        phrases.map((phrase) => span(phrase)),
        LIST_COLUMNS_MAX,
        glyphs.separator,
      ).map((line, i) => field(i === 0 ? label : "", renderLine(line, false))),
    ),
  ];
}

/** Returns the rows about the processes and their faults, which a simulation does not have. */
function realRows(outcome: RunOutcome): SummaryRow[] {
  const { result } = outcome.facts.real;
  const { violationCount, quarantined, attempts } = result;
  const faults = faultPhrases(outcome);
  const lasting = result.faultHistory.filter(lastsThroughout).map(({ what }) => what);
  const changes = result.faultHistory
    .filter((each) => !lastsThroughout(each))
    .map(describeTimedFault);
  const unlisted = changes.splice(LISTED_CHANGES_MAX).length;
  const edgeCount = outcome.facts.setup?.topology?.edgeCount;
  return rowsOf([
    ["attempts", attempts > 1 && `${attempts}; these figures describe the last one`],
    ["network", networkPhrases(outcome.facts)],
    ["faults", faults],
    ["changes", [...changes, unlisted && `${formatThousands(unlisted)} more in the report`]],
    ["robots", robotPhrases(result)],
    ["hosts", (result.hosts.length > 1 || outcome.hasRemoteRobots) && hostPhrases(result)],
    [
      "health",
      [
        violationCount && pluralize(violationCount, "violation"),
        quarantined && `${pluralize(quarantined, "message")} quarantined`,
      ],
    ],
    [
      "setup",
      [
        pluralize(result.robots, "robot"),
        result.protocol !== formatProtocol(DEFAULT_PROTOCOL) && result.protocol,
        result.topology !== formatTopology(undefined) && result.topology,
        edgeCount && pluralize(edgeCount, "edge"),
        faults.length + result.faultHistory.length === 0 && "no faults",
        // The counts of lost or delayed messages are not enough to repeat the run.
        ...(outcome.demonstrationFaults === "all" ? [] : lasting).filter(
          (rule) => !outcome.processFaults?.has(rule),
        ),
        `seed ${result.seed}`,
      ],
    ],
  ]);
}

/** Returns the report's path, and the next step. In Compose, that is to copy the results from the volume. */
export function closingLines(outcome: RunOutcome, env: NodeJS.ProcessEnv): TerminalLine[] {
  const { directory, hasRemoteRobots, isReportMissing, verdict } = outcome;
  const report = field(
    "report",
    isReportMissing ? "none" : displayPath(join(directory, "report.html")),
  );
  const project = env["HEARSAY_COMPOSE_PROJECT"];
  if (project === undefined) {
    // The Docker image has neither the documentation nor the playground.
    if (verdict.status !== "passed" || !existsSync(join(PACKAGE_ROOT, "docs"))) return [report];
    return [
      report,
      field("next", `see how gossip works: ${shellCommand(ownProgram(env), "playground")}`),
    ];
  }
  const compose = shellCommand("docker", "compose", project !== "hearsay" && ["-p", project]);
  // The live service runs the robots itself, so there may be no container to copy from.
  const create = hasRemoteRobots ? "" : `${compose} create --no-recreate robot && `;
  const copy = `${compose} ${shellCommand("cp", `robot:${directory}`, ".")}`;
  return [report, field("next", `copy the results: ${create}${copy}`)];
}

function faultPhrases(outcome: RunOutcome): string[] {
  const { processFaults = [], demonstrationFaults } = outcome;
  const { result, sentToCrashed } = outcome.facts.real;
  const { sent: _, delivered: __, unreachable: ___, ...counts } = result.messages;
  // A full upload queue is not a fault, and has a warning of its own.
  const lost = counts.lost - sentToCrashed - (result.uploads?.dropped ?? 0);
  const phrases = Object.entries({ ...counts, lost })
    .filter(([, count]) => count > 0)
    .map(([kind, count]) => `${formatThousands(count)} ${kind}`);
  for (const [rule, fired] of processFaults) phrases.push(`${rule}: ${fired}`);
  if (demonstrationFaults !== undefined)
    phrases.push(
      `${phrases.pop() ?? "none"} (${demonstrationFaults === "some" ? "including " : ""}demonstration faults)`,
    );
  return phrases;
}

/** Lists what has happened to the robots, other than starting once and running to the end. */
function robotPhrases(result: RunResult): (string | false)[] {
  const { robots, robotsStarted, robotsAbsentAtStart, robotsRemoved = 0, down, restarts } = result;
  const { survivors = robots } =
    result.observation ?? result.deliveries ?? result.measurements ?? {};
  return [
    // The robots that crash at time zero never start.
    (robotsStarted > robots || robotsStarted < survivors) &&
      `${formatThousands(robotsStarted)} started`,
    robotsAbsentAtStart > 0 &&
      `${formatThousands(robotsAbsentAtStart)} had not loaded at time zero`,
    robotsRemoved > 0 && `${formatThousands(robotsRemoved)} removed`,
    down.length > 0 && `${formatList(down)} down`,
    restarts > 0 && pluralize(restarts, "restart"),
  ];
}

function hostPhrases(result: RunResult): string[] {
  const { hosts } = result;
  const count = pluralize(hosts.length, "host");
  const areNamed = hosts.some(({ name }) => !CONTAINER_ID.test(name));
  if (hosts.length <= 1 || (areNamed && hosts.length <= NAMED_HOSTS_MAX))
    return [count, ...describeHosts(result)];
  const loads = hosts.map(({ robots }) => robots);
  const least = Math.min(...loads);
  const most = Math.max(...loads);
  const range = least < most ? `${formatThousands(least)} to ` : "";
  return [`${count}, ${range}${pluralize(most, "robot")} each`];
}

/** Describes the given network, and the time that real processes and Redis have added to it. */
function networkPhrases({ setup: { network, robots }, real: { result } }: RealRunFacts): string[] {
  if (network === undefined) return [];
  const totals = (result.deliveries ?? result.observation)?.totals ?? result.measurements?.end;
  const lag = totals && `processes and Redis added ${formatDuration(totals.lagMs)} per message`;
  return [...describeNetwork(network, robots), ...(lag ? [lag] : [])];
}

function describeFile({ file, host, bytes }: SecretFile, hasRemoteRobots: boolean): string {
  if (file === null) return "none";
  // A path relative to this process's working directory would be meaningless on another host.
  const location = hasRemoteRobots ? `${file} on host ${host ?? "unknown"}` : displayPath(file);
  return bytes === null ? location : `${location} (${pluralize(bytes, "byte")})`;
}

function headlineOf({ facts, verdict }: RunOutcome, glyphs: Glyphs): TerminalLine {
  // A graph that crashes have split is an expected result, so it is not shown as a failure.
  const status =
    isGraphSplit(facts) && verdict.status === "failed" ? "inconclusive" : verdict.status;
  const mark = { passed: `${glyphs.good} `, failed: `${glyphs.bad} `, inconclusive: "" }[status];
  return [span(` ${mark}${plainText(verdict.answer)}`, STATUS_STYLES[status])];
}

function isGraphSplit({ real: { result, errors } }: RealRunFacts): boolean {
  const isSplit = result.ending.kind === "died-out" && result.diedOut?.components !== undefined;
  return isSplit && errors.length + result.violationCount === 0;
}

/** Returns the lines for stderr: the warnings and notes, and what has kept the run from passing. */
function noticesOf({ facts, verdict, directory }: RunOutcome): [notes: string[], causes: string[]] {
  const log = join(directory, "log.jsonl");
  const failure = isGraphSplit(facts) ? "no file was written" : "the run failed";
  const notes: string[] = [];
  const causes: string[] = [];
  for (const [label, text] of caveatRows(verdict))
    (label === verdict.status ? causes : notes).push(
      plainText(`${label === "failed" ? failure : label}: ${text}`),
    );
  if (existsSync(log) && (causes.length > 0 || hasLoggedWarning(log)))
    notes.push(plainText(`note: the log is in ${displayPath(log)}`));
  return [notes, causes];
}

/** Checks the end of a log for lines of level `warn` (40) or above. */
function hasLoggedWarning(log: string): boolean {
  return /^\{"level":[4-6]0/m.test(readFileSync(log).subarray(-LOG_TAIL_BYTES).toString());
}

function field(name: string, value: string): TerminalLine {
  const label: TextSpan = span(`   ${name}`.padEnd(LABEL_COLUMNS + 2), "dim");
  return [label, span(plainText(value))];
}

/** Shortens `path` to a relative path if it is inside the working directory. */
function displayPath(path: string): string {
  const short = relative(".", path) || ".";
  return short.startsWith("..") ? path : short;
}
