/**
 * Browser entry point of the playground: simulates the current settings and plays back the result.
 *
 * @module
 */
import { formatThousands } from "../../lib/format.ts";
import { robotName } from "../../lib/ids.ts";
import { find } from "../../ui/web/client/dom.ts";
import { labelButtons } from "../../ui/web/client/fault_controls.ts";
import { type MessageView, showMessages } from "../../ui/web/client/message_view.ts";
import { RunPlayer } from "../../ui/web/client/player.ts";
import { describeSetup, RunData } from "../../ui/web/client/run.ts";
import { SecretPanel } from "../../ui/web/client/run_panels.ts";
import { listenToControls, showControls } from "./controls.ts";
import { hiddenKindsOf, legendOf, LESSON, presetOf, secretWords } from "./lesson.ts";
import { type PlayedRun, resultAtS, showLesson, showResults } from "./lesson_view.ts";
import {
  toFragment,
  commandOf,
  CRASH_WINDOW_MS,
  toggleFault,
  DEFAULT_SETTINGS,
  scenarioOf,
  type Settings,
  settingsProblem,
  parseFragment,
  type ManualFault,
  activeFault,
  variantsOf,
} from "./settings.ts";
import { Simulations } from "./simulations.ts";
import type { SimulatedRun } from "./simulator.ts";

/** Longest playback of a lesson step, in seconds. A longer run plays at a higher speed. */
const STEP_DURATION_S_MAX = 10;

class Playground {
  readonly #player: RunPlayer;
  readonly #simulations: Simulations;
  readonly #secret = new SecretPanel();
  /** The runs on display. Empty while a step of the lesson is being simulated. */
  #runs: readonly PlayedRun[] = [];
  /** The run whose records the secret panel holds. */
  #secretRun: PlayedRun | undefined;
  #messages: MessageView | undefined;
  #settings = DEFAULT_SETTINGS;
  /** Whether the next run starts over, as opposed to continuing with a changed fault. */
  #isRestarting = false;

  constructor() {
    this.#player = new RunPlayer();
    this.#player.countsRounds = true;
    this.#simulations = new Simulations((result) =>
      result.kind === "runs" ? this.#show(result.runs) : this.#showProblem(result.text),
    );
    this.#player.playhead.onChange(() => {
      this.#updateFaultButtons();
      this.#updateSecret();
      const label = this.#player.playhead.isPlaying ? "Pause" : "Play";
      // Replacing the text on every frame could swallow a click.
      if (find("#step-play").textContent !== label) this.#write("step-play", label);
      showResults(this.#settings, this.#runs, this.#player.playhead.atS);
    });
    listenToControls((changed) => this.#restart(changed));
    this.#on("cut", () => this.#toggleFault("cut"));
    this.#on("kill", () => this.#toggleFault("kill"));
    this.#on("undo", () => this.#change({ faults: [] }));
    this.#on("step-play", () => this.#player.toggle());
    this.#on("step-back", () => this.#goTo(this.#settings.lesson - 1));
    this.#on("step-next", () => this.#goTo((this.#settings.lesson + 1) % (LESSON.length + 1)));
    this.#on("step-skip", () => this.#goTo(0));
    this.#on("step-reset", () => this.#goTo(this.#settings.lesson));
    const open = (): void => {
      if (location.hash === "" || location.hash === "#docs") return this.#goTo(1);
      this.#open(parseFragment(location.hash.slice(1)));
    };
    window.addEventListener("hashchange", open);
    // The fragment holds the settings, so following the link to the footer would discard them.
    document.querySelector('a[href="#docs"]')?.addEventListener("click", (event) => {
      event.preventDefault();
      find("#docs").focus();
    });
    open();
  }

  #on(id: string, clicked: () => void): void {
    find(`#${id}`).addEventListener("click", clicked);
  }

  #write(id: string, text: string): void {
    find(`#${id}`).textContent = text;
  }

  #goTo(lesson: number): void {
    this.#open(presetOf(lesson));
  }

  /** Loads a run. A lesson step stays paused, so that the user can read it first. */
  #open(settings: Settings): void {
    this.#player.selected = undefined;
    if (settings.lesson > 0) this.#player.playhead.pause();
    else this.#player.play();
    this.#restart(settings);
  }

  /** Applies new settings and rewinds playback to the start. */
  #restart(changed: Partial<Settings>): void {
    this.#isRestarting = true;
    this.#player.playhead.seek(0);
    this.#change(changed);
  }

  #change(changed: Partial<Settings>): void {
    // Encode the settings as a URL fragment and parse them back, so that a shared link reproduces
    // exactly this run.
    this.#settings = parseFragment(toFragment({ ...this.#settings, ...changed }));
    const settings = this.#settings;
    history.replaceState(null, "", `#${toFragment(settings)}`);
    showControls(settings);
    showLesson(settings);
    const problem = settingsProblem(settings);
    if (problem !== undefined) {
      this.#simulations.cancel();
      this.#write("command", "");
      return this.#showProblem(problem);
    }
    const variants = variantsOf(settings);
    // The previous step's results must not appear under a new step while it is being simulated.
    if (settings.lesson > 0) this.#runs = [];
    this.#player.hidesFuture = settings.lesson > 0;
    this.#player.legendLabels = legendOf(settings.lesson);
    this.#simulations.request({
      scenarios: variants.map(scenarioOf),
      hiddenKinds: hiddenKindsOf(settings.lesson),
    });
    this.#write("command", variants.map(commandOf).join("\n\n"));
    showResults(settings, this.#runs, 0);
  }

  /** Shows why there is no run, in place of the previous one. */
  #showProblem(text: string): void {
    this.#runs = [];
    this.#write("problem", text);
    this.#write("trace", "");
    showResults(this.#settings, this.#runs, 0);
  }

  #show(runs: readonly SimulatedRun[]): void {
    this.#write("problem", "");
    const variants = variantsOf(this.#settings);
    const panels = runs.map(({ metadata, blocks, outcome, knownWords }, i): PlayedRun => {
      const run = new RunData(metadata);
      for (const block of blocks) run.add(block);
      run.messages.end(metadata.endS);
      if (runs.length === 1) return { name: "", run, outcome, knownWords };
      const remark = `${formatThousands(Math.ceil(outcome.bytes! / 1000))} kB in total`;
      return { name: variants[i]!.exchange, remark, run, outcome, knownWords };
    });
    this.#runs = panels;
    this.#player.endSMax = resultAtS(this.#settings, panels);
    this.#player.show(panels);
    if (this.#isRestarting && this.#settings.lesson > 0) this.#player.fitSpeed(STEP_DURATION_S_MAX);
    this.#isRestarting = false;
    const [{ name, run }] = panels as [PlayedRun];
    this.#write("setup", name === "" ? describeSetup(run.metadata) : "");
    this.#write("messages", name === "" ? "Messages" : `Messages: ${name}`);
    if (this.#messages !== undefined) this.#messages.show(run);
    else this.#messages = showMessages(this.#player.playhead, run);
    this.#write("trace", `trace ${runs.map(({ outcome }) => outcome.traceHash).join(", ")}`);
    // Stay paused if the user paused playback, for example during a presentation.
    if (!this.#player.playhead.isPaused) this.#player.play();
  }

  /**
   * Returns the active fault of the given kind, if any. Clicking that fault's button again ends it.
   */
  #activeFault(kind: ManualFault["kind"]): ManualFault | undefined {
    return activeFault(this.#settings, kind, this.#robot, this.#nowMs);
  }

  /** Index of the robot that the kill button applies to. */
  get #robot(): number {
    return this.#player.selected ?? 0;
  }

  get #nowMs(): number {
    return Math.round(this.#player.playhead.atS * 1000);
  }

  #toggleFault(kind: ManualFault["kind"]): void {
    const { playhead } = this.#player;
    const isInLesson = this.#settings.lesson > 0;
    // A fault that starts after the result would teach nothing, so the run starts over with it.
    if (isInLesson && playhead.atS >= playhead.endS && this.#activeFault(kind) === undefined)
      playhead.seek(0);
    // The lesson plays the changed run as soon as it has been simulated.
    if (isInLesson) playhead.isPaused = false;
    const nowMs = this.#nowMs;
    if (kind === "kill") this.#player.selected = this.#robot;
    this.#change({ faults: toggleFault(this.#settings, kind, this.#robot, nowMs) });
    // Move to the time at which the change takes effect, so that it is visible while paused.
    playhead.seek((nowMs + (kind === "kill" ? CRASH_WINDOW_MS : 0)) / 1000);
  }

  /** Shows the secret as the selected robot knows it, or else one that starts without all of it. */
  #updateSecret(): void {
    const { activePanel, selected, playhead } = this.#player;
    const played = this.#runs[activePanel];
    if (played === undefined) return;
    const { name, run, knownWords } = played;
    const { total, count } = run.robots;
    if (played !== this.#secretRun) {
      this.#secretRun = played;
      this.#secret.reset({ wordCount: total, shownCount: total, words: secretWords(total) });
      for (const record of knownWords) this.#secret.add(record);
    }
    const learner = run.robots.at(count - 1, 0).known < total ? count - 1 : 0;
    this.#secret.show(run, playhead.atS, selected ?? learner, name);
  }

  #updateFaultButtons(): void {
    labelButtons({
      isPartitioned: this.#activeFault("cut") !== undefined,
      isDown: this.#activeFault("kill") !== undefined,
      robot: robotName(this.#robot),
    });
  }
}

void new Playground();
