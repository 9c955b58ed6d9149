/**
 * report.html of a run: how it ended, and the player with all that its robots have reported.
 *
 * @module
 */
import { counted, grouped } from "../../robots/engine/format.ts";
import { familyOf } from "../../robots/faults/plan.ts";
import type { HearsayEvent } from "../../robots/runtime/events.ts";
import { factsOfRun } from "../ui/recording/run_facts.ts";
import { EventRecording } from "../ui/recording/event_recording.ts";
import { shellQuote } from "../ui/terminal/printable.ts";
import type { RunResult } from "./observe/run_result.ts";
import type { RunConfig } from "../../robots/redis/run_config.ts";
import type { RunOptions } from "./options.ts";
import { reportPage } from "../ui/web/report_page.ts";

/** Where somebody puts the secret to try again. */
const UNWRITTEN = "secret.txt";

export interface RunReportOptions extends Pick<
  RunOptions,
  "command" | "hidesSecret" | "killEveryMs" | "faults"
> {
  readonly config: RunConfig;
  /** On the scale of the events' times. */
  readonly startedAtMs: number;
  readonly names: readonly string[];
}

export class RunReport {
  readonly #options: RunReportOptions;
  readonly #recording: EventRecording;

  constructor(options: RunReportOptions) {
    this.#options = options;
    this.#recording = new EventRecording(options);
  }

  heard(event: HearsayEvent): void {
    this.#recording.apply(event);
  }

  page(result: RunResult, problems: readonly string[]): string {
    const { config } = this.#options;
    const { winner, elapsedMs, convergedMs, messages, restarts } = result;
    const block = this.#recording.take();
    const facts = factsOfRun(config, this.#recording.plans, elapsedMs, this.#recording.beganMs);
    const { messageCount } = this.#recording;
    const some = `The pictures lack some of these ${counted(messages.sent, "message")}: busy robots do not name every one.`;
    return reportPage({
      title: `${result.run}: ${counted(config.robots, "robot")}, seed ${result.seed}`,
      isGood: problems.length === 0,
      verdict: winner === null ? "No robot has won" : `${winner} has won`,
      remarks: [
        ...problems,
        ...(messageCount < messages.sent ? [some] : []),
        ...this.#notRepeated(result),
      ],
      figures: [
        ["all robots knew all words after", convergedMs === null ? "never" : seconds(convergedMs)],
        ["the run took", seconds(elapsedMs)],
        ["messages sent", grouped(messages.sent)],
        ["lost", grouped(messages.lost)],
        ["restarts", grouped(restarts)],
      ],
      command: this.#command(result),
      facts: { ...facts, nodes: this.#recording.names },
      blocks: [block],
    });
  }

  #command({ file }: RunResult): string {
    const { config, hidesSecret, command = `hearsay run --seed ${config.seed}` } = this.#options;
    // The winner has written it.
    return hidesSecret ? `${command} --secret-file ${shellQuote(file ?? UNWRITTEN)}` : command;
  }

  /** What the command cannot know. */
  #notRepeated({ file, restarts }: RunResult): string[] {
    const { hidesSecret, killEveryMs, faults } = this.#options;
    const hasKills =
      killEveryMs !== undefined || faults.rules.some(({ kind }) => familyOf(kind) === "process");
    const { hasChanged } = this.#recording.plans;
    const deeds = [
      ...(hasChanged ? ["its faults were changed"] : []),
      ...(restarts > 0 && !hasKills ? ["robots were killed or died"] : []),
    ];
    return [
      ...(deeds.length > 0
        ? [`While it ran, ${deeds.join(" and ")}: the command below does not repeat that.`]
        : []),
      ...(hidesSecret && file === null
        ? [`To repeat it, write the secret into ${UNWRITTEN} first: nobody has done so.`]
        : []),
    ];
  }
}

function seconds(timeMs: number): string {
  return `${(timeMs / 1000).toFixed(2)} s`;
}
