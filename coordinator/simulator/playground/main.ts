/**
 * Browser entry point of the playground: simulates the current settings and plays back the result.
 *
 * @module
 */
import { formatThousands } from "../../../robots/engine/format.ts";
import { robotName } from "../../../robots/engine/ids.ts";
import { find } from "../../ui/web/client/dom.ts";
import { labelButtons } from "../../ui/web/client/fault_controls.ts";
import { type MessageView, showMessages } from "../../ui/web/client/message_view.ts";
import { type Panel, Player } from "../../ui/web/client/player.ts";
import { Run } from "../../ui/web/client/run.ts";
import { listenToControls, showControls } from "./controls.ts";
import { FREE_PLAY, LESSON } from "./lesson.ts";
import {
  toFragment,
  commandOf,
  DEFAULT_SETTINGS,
  scenarioOf,
  type Settings,
  parseFragment,
  type ManualFault,
  activeFault,
  variantsOf,
} from "./settings.ts";
import { Simulations } from "./simulations.ts";
import type { SimulatedRun } from "./simulator.ts";

class Playground {
  readonly #player: Player;
  readonly #simulations: Simulations;
  #messages: MessageView | undefined;
  #settings = DEFAULT_SETTINGS;

  constructor() {
    this.#player = new Player();
    this.#simulations = new Simulations((runs) => this.#show(runs));
    this.#player.playhead.onChange(() => this.#updateFaultButtons());
    listenToControls((changed) => this.#restart(changed));
    this.#on("cut", () => this.#toggleFault("cut"));
    this.#on("kill", () => this.#toggleFault("kill"));
    this.#on("undo", () => this.#change({ faults: [] }));
    this.#on("step-back", () => this.#goTo(this.#settings.lesson - 1));
    this.#on("step-next", () => this.#goTo((this.#settings.lesson + 1) % (LESSON.length + 1)));
    const open = (): void => {
      if (location.hash === "") return this.#goTo(1);
      this.#player.play();
      this.#restart(parseFragment(location.hash.slice(1)));
    };
    window.addEventListener("hashchange", open);
    open();
  }

  #on(id: string, clicked: () => void): void {
    find(`#${id}`).addEventListener("click", clicked);
  }

  #write(id: string, text: string): void {
    find(`#${id}`).textContent = text;
  }

  #goTo(lesson: number): void {
    this.#player.play();
    this.#restart({ ...DEFAULT_SETTINGS, ...LESSON[lesson - 1]?.settings, lesson });
  }

  /** Applies new settings and rewinds playback to the start. */
  #restart(changed: Partial<Settings>): void {
    this.#player.playhead.seek(0);
    this.#change(changed);
  }

  #change(changed: Partial<Settings>): void {
    // Encode the settings as a URL fragment and parse them back, so that a shared link reproduces
    // exactly this run.
    this.#settings = parseFragment(toFragment({ ...this.#settings, ...changed }));
    const settings = this.#settings;
    const variants = variantsOf(settings);
    this.#simulations.request(variants.map((variant) => scenarioOf(settings, variant)));
    history.replaceState(null, "", `#${toFragment(settings)}`);
    this.#write("command", variants.map((each) => commandOf(settings, each)).join("\n\n"));
    showControls(settings);
    find("#undo").hidden = settings.faults.length === 0;
    this.#showLesson();
  }

  #show(runs: readonly SimulatedRun[]): void {
    const variants = variantsOf(this.#settings);
    const panels = runs.map(({ metadata, blocks, outcome }, i) => {
      const run = new Run(metadata);
      for (const block of blocks) run.add(block);
      run.messages.end(metadata.endS);
      if (runs.length === 1) return { name: "", run };
      const remark = `${formatThousands(Math.ceil(outcome.bytes! / 1000))} kB sent in total`;
      return { name: variants[i]!.name, remark, run };
    });
    this.#player.show(panels);
    const [{ name, run }] = panels as [Panel];
    this.#write("messages", name === "" ? "Messages" : `Messages: ${name}`);
    if (this.#messages !== undefined) this.#messages.show(run);
    else this.#messages = showMessages(this.#player.playhead, run);
    this.#write("trace", `trace ${runs.map(({ outcome }) => outcome.traceHash).join(", ")}`);
    // Stay paused if the user paused playback, for example during a presentation.
    if (!this.#player.playhead.isPaused) this.#player.play();
  }

  #showLesson(): void {
    const { lesson } = this.#settings;
    const { title, text } = LESSON[lesson - 1] ?? FREE_PLAY;
    this.#write("step-number", lesson > 0 ? `${lesson} of ${LESSON.length}` : "hearsay");
    this.#write("step-title", title);
    this.#write("step-text", text);
    this.#write("step-next", lesson > 0 ? "Next" : "Lesson");
    find("#step-back", HTMLButtonElement).disabled = lesson <= 1;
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
    const { faults } = this.#settings;
    const current = this.#activeFault(kind);
    const fromMs = this.#nowMs;
    const robot = this.#robot;
    if (kind === "kill") this.#player.selected = robot;
    const next: ManualFault =
      current !== undefined
        ? { ...current, toMs: fromMs }
        : kind === "cut"
          ? { kind, fromMs }
          : { kind, robot, fromMs };
    this.#change({ faults: [...faults.filter((each) => each !== current), next] });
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
