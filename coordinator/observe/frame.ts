/**
 * Renders one frame of the live view, sized to the terminal. Performs no I/O.
 *
 * @module
 */
import type { RunState } from "../../robots/redis/run_config.ts";
import { describeMissing } from "./progress_text.ts";
import type { RunView } from "./run_view.ts";
import {
  convergenceLine,
  faultLines,
  healthLines,
  messageLines,
  formatSeconds,
  type SpreadOptions,
} from "./footer.ts";
import { pluralize, formatThousands } from "../../lib/format.ts";
import type { Glyphs } from "../../ui/terminal/glyphs.ts";
import {
  clipLine,
  justify,
  type TerminalLine,
  type TextStyle,
  span,
} from "../../ui/terminal/line.ts";
import { robotLines, robotRows } from "./robot_rows.ts";

export interface FrameOptions extends SpreadOptions {
  /** Height of the terminal in lines. */
  readonly lines: number;
  readonly nowMs: number;
}

/**
 * Minimum height of the robot table: a header, two robots and a summary line. On a short terminal,
 * other sections are hidden to leave this much space.
 */
const TABLE_LINES_MIN = 4;

const STATE_STYLES: Record<RunState, TextStyle> = {
  dealing: "cyan",
  running: "cyan",
  won: "green",
  stopped: "yellow",
  failed: "red",
};

export function frame(view: RunView, options: FrameOptions): TerminalLine[] {
  const { columns, glyphs, lines: linesMax } = options;
  const spread = convergenceLine(view, options);
  const messages = messageLines(view, columns, glyphs);
  const faults = faultLines(view, glyphs);
  const health = healthLines(view, columns, glyphs);
  const title = titleLine(view, options);

  const head = [title, settingsLine(view, glyphs), missingLine(view)];
  const footer = [[], spread, ...messages, ...faults, ...health];
  const fitsDetails = head.length + footer.length + TABLE_LINES_MIN <= linesMax;
  const [above, below] = fitsDetails ? [head, footer] : [[title], [spread]];
  const lines = linesMax - above.length - below.length;
  const table = robotLines(robotRows(view), { columns, lines, glyphs });
  return [...above, ...table, ...below]
    .slice(0, linesMax)
    .map((line) => clipLine(line, columns, glyphs.ellipsis));
}

function titleLine(
  { run, config, state, startedAtMs }: RunView,
  options: FrameOptions,
): TerminalLine {
  const left = [
    span(" hearsay", "bold"),
    span(`  ${run}`),
    span(`${options.glyphs.separator}seed ${config.seed}`, "dim"),
  ];
  const stateText = state ?? "Redis unavailable";
  const style = state === undefined ? "red" : STATE_STYLES[state];
  const right = [span(stateText, style), span(`  ${formatSeconds(options.nowMs - startedAtMs)} `)];
  return justify(left, right, options.columns);
}

function settingsLine({ config }: RunView, { separator }: Glyphs): TerminalLine {
  const { robots, exchange, gossipMs, fanout, copies, quietMs, secret } = config;
  const parts = [
    pluralize(robots, "robot"),
    `${exchange} with ${pluralize(fanout, "peer")} every ${formatThousands(gossipMs)} ms`,
    `${pluralize(secret.wordCount, "word")} assigned ${copies === 1 ? "once" : `${copies} times`}`,
    `quiet ${formatThousands(quietMs)} ms`,
  ];
  return [span(` ${parts.join(separator)}`, "dim")];
}

/** Renders the number of robots that have not started, or a blank line if there are none. */
function missingLine({ tally }: RunView): TerminalLine {
  const text = describeMissing(tally);
  return text === undefined ? [] : [span(` ${text}`, "yellow")];
}
