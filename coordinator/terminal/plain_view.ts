/**
 * Prints a run's progress as plain lines, for pipes, logs and `--no-live`.
 *
 * @module
 */
import { pieceName } from "../../lib/knowledge.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import type { HearsayEvent } from "../../lib/events.ts";
import { describeKnown, describeNextStep, describePause } from "./footer.ts";
import {
  describeDown,
  describeObstacle,
  describeWaiting,
  formatRobotCount,
} from "../progress/progress_text.ts";
import { groupSize } from "../../robots/redis/robot_groups.ts";
import { hasEnded } from "../../robots/redis/run_config.ts";
import { runClockMs, type RunView, type RunDisplay } from "./run_view.ts";
import { ASCII } from "../../ui/terminal/glyphs.ts";
import { renderLine } from "../../ui/terminal/line.ts";
import { warningOf } from "../progress/run_tally.ts";
import { secretLines, WordRevealer } from "./secret_lines.ts";
import { plainText } from "../../ui/terminal/text.ts";
import { printText } from "../../ui/terminal/wrap.ts";
import { countsMemberRestarts } from "../../ui/recording/event_progress.ts";
import { pluralize } from "../../lib/format.ts";

const PROGRESS_MS = 1000;

const SECRET_SPACE = { columns: 79, lines: 13, glyphs: ASCII };

export class PlainView implements RunDisplay {
  readonly #out: NodeJS.WritableStream;
  readonly #printsSecret: boolean;
  #view: RunView | undefined;
  #lastMs = 0;
  /** The latest progress line and the latest line of any kind, without their times. */
  #lastStatus: string | undefined;
  #lastLine: string | undefined;

  /** @param printsSecret Whether to print the winner's secret at the end, unless it is hidden. */
  constructor(out: NodeJS.WritableStream, printsSecret = true) {
    this.#out = out;
    this.#printsSecret = printsSecret;
  }

  note(line: string): void {
    this.#printIfChanged("", line);
  }

  update(view: RunView, events: readonly HearsayEvent[]): void {
    this.#view = view;
    for (const event of events) this.#print(view, event);
    // The coordinator says what follows a lost attempt.
    if (view.state === "lost") return;
    const pause = describePause(view);
    const nowMs = monotonicNowMs();
    if (pause === undefined && nowMs - this.#lastMs < PROGRESS_MS) return;
    this.#lastMs = nowMs;
    const status = pause ?? describeProgress(view);
    if (status !== this.#lastStatus) this.#line(view, status);
    this.#lastStatus = status;
  }

  close(): void {
    const view = this.#view;
    this.#view = undefined;
    if (!this.#printsSecret || view?.preview === undefined || view.state !== "won") return;
    const lines = secretLines(view, new WordRevealer().next(view, true), SECRET_SPACE);
    for (const line of [[], ...lines])
      printText(`${plainText(renderLine(line, false).trimEnd())}\n`, this.#out);
  }

  #print(view: RunView, event: HearsayEvent): void {
    const { robot, kind } = event;
    if (kind === "warning") return this.#line(view, `warning: ${warningOf(event)}`);
    // A group emits `converged` repeatedly. The progress line counts its robots instead.
    if (kind === "converged" && groupSize(robot) === 1)
      this.#line(view, `${robot} knows every ${pieceName(view.config)}`);
    else if (kind === "winner") this.#line(view, `${robot} is the winner`);
    else if (kind === "hindered") this.#line(view, `${robot} ${event.reason}`);
    else if (kind === "stuck")
      this.#line(view, event.reason ? describeObstacle(event) : "the run can continue");
    else if (kind === "written" && event.file?.path)
      this.#line(view, `${robot} wrote ${event.file?.path}`);
    else if (event.cause === "moved") this.#line(view, `${robot} is moving to another host`);
    else if (event.cause === "host-stopped")
      this.#line(view, `${robot} is leaving host ${event.host}, which was stopped`);
    else if (kind === "died" && view.tally.isDown(robot)) this.#line(view, `${robot} is down`);
    else if (countsMemberRestarts(event))
      this.#line(view, `${robot} restarted ${pluralize(event.count ?? 1, "more robot")}`);
    else if (kind === "restarted")
      this.#line(view, `${robot} was restarted (generation ${event.generation})`);
    else if (kind === "invariant-violated") this.#line(view, `${robot}: ${event.reason}`);
  }

  #line(view: RunView, text: string): void {
    const seconds = (runClockMs(view, monotonicNowMs()) / 1000).toFixed(1);
    this.#printIfChanged(`${seconds.padStart(6)} s  `, text);
  }

  #printIfChanged(time: string, text: string): void {
    if (text !== this.#lastLine) printText(`${time}${plainText(text)}\n`, this.#out);
    this.#lastLine = text;
  }
}

function describeProgress(view: RunView): string {
  const { tally, state } = view;
  const nextStep = hasEnded(state) ? "waiting for the robots to exit" : describeNextStep(view);
  // A count of zero is uninformative while robots start, and misleading once the file is written.
  const showsCount = tally.complete > 0 || (tally.missing === 0 && tally.written === undefined);
  const parts = [
    showsCount && `${formatRobotCount(tally.complete, tally)} know every ${pieceName(view.config)}`,
    describeDown(tally),
    describeWaiting(tally),
    nextStep ?? describeKnown(view),
  ];
  return parts.filter(Boolean).join("; ");
}
