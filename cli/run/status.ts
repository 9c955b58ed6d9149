/**
 * `hearsay status RUN`: shows a run's robots, their progress and any warnings.
 *
 * @module
 */
import { pieceName } from "../../lib/knowledge.ts";
import {
  describeDeliveries,
  describeStream,
  type WordStream,
} from "../../lib/gossip/deliveries.ts";
import { describeLoss } from "../../results/run_result.ts";
import { caveatRows, STATUS_STYLES } from "../../results/verdict.ts";
import type { RunVerdict } from "../../lib/gossip/result.ts";
import { runHint } from "../../coordinator/progress/run_hint.ts";
import type { Command } from "commander";
import {
  formatList,
  formatThousands,
  pluralize,
  formatDuration,
  progressPercent,
} from "../../lib/format.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { hasEnded } from "../../robots/redis/run_config.ts";
import { printable, printableJson } from "../../ui/terminal/printable.ts";
import { type RobotStatus, type RunStatus, takeSnapshot } from "./status_snapshot.ts";
import { type Cell, type Column, styled, table } from "../../ui/terminal/table.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import { commandOnRun, type JsonRunFlags, withRun } from "./open_run.ts";
import { jsonOption } from "../shared/shared_options.ts";
import { renderLine, type TextStyle } from "../../ui/terminal/line.ts";
import { glyphsOf, hasColor, type Output } from "../../ui/terminal/terminal.ts";
import { columnsOf, printText, printNotice } from "../../ui/terminal/wrap.ts";
import { formatProtocol, hasWinner, hasWords } from "../../robots/protocols/choice.ts";
import { formatTopology } from "../../lib/gossip/topology.ts";
import { describeRound } from "../../coordinator/terminal/footer.ts";
import { observationLines } from "../../results/observation_lines.ts";
import type { RunObservation } from "../../lib/gossip/observation.ts";

export function statusCommand(): Command {
  return commandOnRun("status", "Show a run's state, robots and faults.")
    .addOption(jsonOption())
    .addHelpText(
      "after",
      `
Examples:
  hearsay status demo
  hearsay status demo --redis redis://10.0.0.5
  hearsay status demo --json | jq '.processes[] | select(.holder == null)'`,
    )
    .action(perform);
}

async function perform(run: RunName, flags: JsonRunFlags): Promise<void> {
  const { status, access } = await withRun(run, flags, async (open) => ({
    status: await takeSnapshot(open),
    access: open.redis.access,
  }));
  if (flags.json) {
    process.stdout.write(`${printableJson(status)}\n`);
    return;
  }
  printText(`${describeStatus(status, process.stdout).join("\n")}\n`);
  if (access?.cliCommand) printText(`\ninspect Redis with: ${access.cliCommand}\n`);
  const damage = status.damage?.map(({ what }) => what) ?? [];
  for (const warning of [...status.startErrors, ...damage, ...warningsOf(status)])
    printNotice(`warning: ${warning}`);
}

/**
 * How long a robot can go without reporting a gossip round before it is highlighted as late. Robots
 * normally report five times per second.
 */
const LATE_THRESHOLD_MS = 2000;

/** @param unit The term for a piece of the secret, if the run has one. */
const tableColumns = (unit: string | undefined): readonly Column[] => [
  { title: "robot" },
  { title: "host" },
  { title: "pid", right: true },
  { title: "generation", right: true },
  { title: "state" },
  { title: "lease holder", isOptional: true },
  { title: "backlog", right: true, isOptional: true },
  ...(unit ? [{ title: `${unit}s`, right: true }] : []),
  { title: "last tick", right: true },
];

const STATE_STYLES: Readonly<Record<RobotStatus["state"], TextStyle>> = {
  running: "green",
  restarting: "yellow",
  waiting: "yellow",
  gone: "red",
  stopped: "dim",
  crashed: "dim",
  failed: "red",
};

/** Formats a run's status as lines of text. Uses color if `stream` is a terminal. */
function describeStatus(status: RunStatus, stream: Output): string[] {
  const ended = hasEnded(status.state);
  const { config, observation, declaredSizes, answer } = status;
  const unit = hasWords(config) ? pieceName(config) : undefined;
  const notes = status.caveats
    ? caveatRows(status as RunVerdict)
    : (observation?.notes ?? []).map((note) => ["note", note] as const);
  const rows = status.processes.map((robot) =>
    row(robot, ended || robot.state === "crashed", unit !== undefined),
  );
  return [
    `run         ${styled("bold", status.run, stream)}, ${printable(stateText(status))}`,
    ...(answer === undefined
      ? []
      : [`answer      ${styled(STATUS_STYLES[status.status!], printable(answer), stream)}`]),
    ...status.lostAttempts
      .slice(-1)
      .map(
        ({ cause }) =>
          `attempt     ${status.lostAttempts.length + 1}, after ${describeLoss(cause)}`,
      )
      .map(printable),
    ...(status.needsCoordinator ? [`coordinator ${coordinatorText(status, stream)}`] : []),
    ...[
      `config      ${configText(status)}`,
      ...(observation ? [`progress    ${describeRound(config, observation.curve.at(-1))}`] : []),
      ...(unit
        ? [
            `${observation ? "knowledge" : "progress "}   ${progressPercent(status.knownFraction)} of ${unit}s known`,
          ]
        : []),
      ...(config.stream ? streamLines(status, config.stream) : []),
      ...(declaredSizes
        ? [`sizes       declared by the protocol for ${declaredSizes} messages`]
        : []),
      ...(status.claim === undefined ? [] : [`winner      ${winnerText(status)}`]),
      `faults      ${status.faults.length > 0 ? status.faults.join("; ") : "none"}`,
      `quarantine  ${pluralize(status.quarantined, "message")}`,
      ...notes.map(([label, text]) => `${label.padEnd(11)} ${text}`),
    ].map(printable),
    "",
    ...(observation?.curve.length ? describeObservation(observation, stream) : []),
    ...table(tableColumns(unit), rows, stream),
  ];
}

function streamLines(status: RunStatus, stream: WordStream): string[] {
  return [
    `stream      ${describeStream(stream, status.config.secret.wordCount)}`,
    ...(status.deliveries ? describeDeliveries(status.deliveries) : []).map(
      ([label, text]) => `${label.padEnd(12)}${text}`,
    ),
  ];
}

function describeObservation(observation: RunObservation, stream: Output): string[] {
  const { env } = process;
  const lines = observationLines(observation, {
    glyphs: glyphsOf(env),
    columns: columnsOf(stream),
  });
  return [...lines.map((line) => renderLine(line, hasColor(stream, env))), ""];
}

function coordinatorText({ coordinator }: RunStatus, stream: Output): string {
  if (coordinator !== null) return printable(coordinator);
  return styled("red", "absent or not responding; repeat its command to attach a new one", stream);
}

function warningsOf({
  run,
  state,
  coordinator,
  unattended,
  obstacle,
  config,
}: RunStatus): string[] {
  // No robot can start until the coordinator has stored the shares, so more hosts would not help.
  if (state === "dealing") {
    if (coordinator !== null) return [];
    return [
      `the run cannot start without its coordinator: repeat its command, or end the run with ${runHint("stop", run)}${hasWinner(config) ? ", which also erases a hidden secret" : ""}`,
    ];
  }
  if (obstacle !== null) return [obstacle];
  if (unattended.length === 0) return [];
  const names = formatList(unattended);
  return [
    `no process is running ${names}: start ${runHint("host", run)} or ${runHint("robot", run)} on any machine`,
  ];
}

function row(robot: RobotStatus, ended: boolean, showsWords: boolean): Cell[] {
  const { known, total, tickAgeMs, backlog, holder } = robot;
  const progress = known === null ? "-" : `${formatThousands(known)} of ${formatThousands(total!)}`;
  const words: Cell =
    known !== null && known === total ? { text: progress, style: "green" } : progress;
  return [
    robot.dealt ? robot.robot : `${robot.robot} (joined)`,
    robot.host ?? "-",
    String(robot.pid ?? "-"),
    String(robot.generation),
    { text: robot.state, style: STATE_STYLES[robot.state] },
    holder === null && !ended ? { text: "none", style: "red" } : (holder ?? "-"),
    formatThousands(backlog),
    ...(showsWords ? [words] : []),
    tickAge(tickAgeMs, ended),
  ];
}

function tickAge(ageMs: number | null, ended: boolean): Cell {
  if (ageMs === null) return "-";
  const text = `${formatDuration(ageMs)} ago`;
  return ageMs > LATE_THRESHOLD_MS && !ended ? { text, style: "red" } : text;
}

function stateText(status: RunStatus): string {
  const { state, isPaused, startedAtMs, ending, observation } = status;
  if (state === "lost")
    return observation
      ? "lost (Redis restarted, failed over or lost data, or the coordinator was replaced)"
      : "lost (Redis restarted, failed over or lost data)";
  if (state === "dealing") return hasWords(status.config) ? "distributing shares" : "being set up";
  if (isPaused) return "paused until you press Start on its page";
  if (state === "running" && startedAtMs === null) return "waiting for its robots to load";
  const since =
    startedAtMs === null
      ? "before gossip started"
      : `started ${formatDuration(Math.max(0, monotonicNowMs() - startedAtMs))} ago`;
  if (ending === null || ending.kind === "won") return `${state}, ${since}`;
  const hasFailed = state === "failed" && status.status !== "inconclusive";
  return `${hasFailed ? `failed (${ending.reason})` : ending.reason}, ${since}`;
}

function configText({
  config,
  robotsStarted,
  robotsRemoved,
  survivors,
  robotsComplete,
}: RunStatus): string {
  const { secret, protocol, topology } = config;
  const counts = [
    `${formatThousands(robotsStarted)} started`,
    ...(robotsRemoved > 0 ? [`${formatThousands(robotsRemoved)} removed`] : []),
    ...(survivors < config.robots ? [pluralize(survivors, "survivor")] : []),
    ...(hasWords(config) ? [`${formatThousands(robotsComplete)} complete`] : []),
  ];
  const shares = `${pluralize(secret.wordCount, pieceName(config))} (${pluralize(secret.bytes, "byte")}), each given to ${pluralize(config.copies, "robot")}`;
  return [
    `${pluralize(config.robots, "robot")} (${counts.join(", ")})`,
    ...(hasWords(config) ? [shares] : []),
    ...(config.sources ? [`sources ${config.sources}`] : []),
    `protocol ${formatProtocol(protocol)} every ${formatDuration(config.gossipMs)} (${config.ticks})`,
    ...(topology ? [`topology ${formatTopology(topology)}`] : []),
    ...(hasWinner(config) ? [`quiet ${formatDuration(config.quietMs)}`] : []),
    config.idleTimeoutMs === undefined || config.stream
      ? `timeout ${formatDuration(config.timeoutMs)}`
      : `timeout ${formatDuration(config.idleTimeoutMs)} without progress`,
    `inbox ${formatThousands(config.inboxMax)}`,
    `seed ${config.seed}`,
  ].join(", ");
}

function winnerText({ state, claim, file = null, host = null }: RunStatus): string {
  if (!claim) return hasEnded(state) ? "none" : "none yet";
  const { claimant, generation, digest } = claim;
  const where = host === null ? "" : ` on host ${host}`;
  const unwritten = hasEnded(state) ? "did not write its file" : "has not written its file yet";
  const written =
    file === null
      ? unwritten
      : file === ""
        ? "passed its result to the coordinator"
        : `wrote ${file}${where}`;
  return `${claimant} (generation ${generation}), ${digest && `sha256 ${digest}, `}${written}`;
}
