/**
 * The playground's own program: what people set becomes a run of the simulator, which the player plays.
 *
 * @module
 */
import { grouped } from "../../../robots/engine/format.ts";
import { robotName } from "../../../robots/engine/ids.ts";
import { find } from "../../ui/web/client/dom.ts";
import { nameButtons } from "../../ui/web/client/orders.ts";
import { type MessageView, showMessages } from "../../ui/web/client/message_view.ts";
import { type Picture, Player } from "../../ui/web/client/player.ts";
import { Run } from "../../ui/web/client/run.ts";
import { listenToControls, showControls } from "./controls.ts";
import { FREE_PLAY, LESSON } from "./lesson.ts";
import {
  addressOf,
  commandOf,
  DEFAULT_SETTINGS,
  scenarioOf,
  type Settings,
  settingsFrom,
  type Strike,
  strikeNow,
  variantsOf,
} from "./settings.ts";
import { Simulations, type WorkerBrowser } from "./simulations.ts";
import type { SimulatedRun } from "./simulator.ts";

interface PlaygroundBrowser extends WorkerBrowser {
  readonly location: { readonly hash: string };
  readonly history: { replaceState(state: null, title: string, address: string): void };
}

class Playground {
  readonly #browser: PlaygroundBrowser;
  readonly #player: Player;
  readonly #simulations: Simulations;
  #messages: MessageView | undefined;
  #settings = DEFAULT_SETTINGS;

  constructor(browser: PlaygroundBrowser) {
    this.#browser = browser;
    this.#player = new Player(browser);
    this.#simulations = new Simulations(browser, (runs) => this.#show(runs));
    this.#player.playhead.onChange(() => this.#nameStrikes());
    listenToControls(browser, (changed) => this.#restart(changed));
    this.#on("cut", () => this.#strike("cut"));
    this.#on("kill", () => this.#strike("kill"));
    this.#on("undo", () => this.#change({ strikes: [] }));
    this.#on("step-back", () => this.#goTo(this.#settings.lesson - 1));
    this.#on("step-next", () => this.#goTo((this.#settings.lesson + 1) % (LESSON.length + 1)));
    const open = (): void => {
      if (browser.location.hash === "") return this.#goTo(1);
      this.#player.play();
      this.#restart(settingsFrom(browser.location.hash.slice(1)));
    };
    browser.addEventListener("hashchange", open);
    open();
  }

  #on(id: string, clicked: () => void): void {
    find(this.#browser, `#${id}`).addEventListener("click", clicked);
  }

  #write(id: string, text: string): void {
    find(this.#browser, `#${id}`).textContent = text;
  }

  #goTo(lesson: number): void {
    this.#player.play();
    this.#restart({ ...DEFAULT_SETTINGS, ...LESSON[lesson - 1]?.settings, lesson });
  }

  /** Another run, from its beginning. */
  #restart(changed: Partial<Settings>): void {
    this.#player.playhead.seek(0);
    this.#change(changed);
  }

  #change(changed: Partial<Settings>): void {
    // Read from its own address a run is what others will see who open it.
    this.#settings = settingsFrom(addressOf({ ...this.#settings, ...changed }));
    const settings = this.#settings;
    const variants = variantsOf(settings);
    this.#simulations.request(variants.map((variant) => scenarioOf(settings, variant)));
    this.#browser.history.replaceState(null, "", `#${addressOf(settings)}`);
    this.#write("command", variants.map((each) => commandOf(settings, each)).join("\n\n"));
    showControls(this.#browser, settings);
    find(this.#browser, "#undo").hidden = settings.strikes.length === 0;
    this.#showLesson();
  }

  #show(runs: readonly SimulatedRun[]): void {
    const variants = variantsOf(this.#settings);
    const pictures = runs.map(({ facts, blocks, outcome }, i) => {
      const run = new Run(facts);
      for (const block of blocks) run.add(block);
      run.messages.end(facts.endS);
      if (runs.length === 1) return { name: "", run };
      const remark = `${grouped(Math.ceil(outcome.bytes! / 1000))} kB sent in all`;
      return { name: variants[i]!.name, remark, run };
    });
    this.#player.show(pictures);
    const [{ name, run }] = pictures as [Picture];
    this.#write("messages", name === "" ? "Messages" : `Messages: ${name}`);
    if (this.#messages !== undefined) this.#messages.show(run);
    else this.#messages = showMessages(this.#browser, this.#player.playhead, run);
    this.#write("trace", `trace ${runs.map(({ outcome }) => outcome.traceHash).join(", ")}`);
    // Who has stopped it wants to explain what he changes.
    if (!this.#player.playhead.isPaused) this.#player.play();
  }

  #showLesson(): void {
    const { lesson } = this.#settings;
    const { title, text } = LESSON[lesson - 1] ?? FREE_PLAY;
    this.#write("step-number", lesson > 0 ? `${lesson} of ${LESSON.length}` : "hearsay");
    this.#write("step-title", title);
    this.#write("step-text", text);
    this.#write("step-next", lesson > 0 ? "Next" : "Lesson");
    find(this.#browser, "#step-back").disabled = lesson <= 1;
  }

  /** What is in force of a kind now: the next click ends it. */
  #current(kind: Strike["kind"]): Strike | undefined {
    return strikeNow(this.#settings, kind, this.#robot, this.#nowMs);
  }

  /** Whom a click on the button would kill. */
  get #robot(): number {
    return this.#player.selected ?? 0;
  }

  get #nowMs(): number {
    return Math.round(this.#player.playhead.atS * 1000);
  }

  #strike(kind: Strike["kind"]): void {
    const { strikes } = this.#settings;
    const current = this.#current(kind);
    const fromMs = this.#nowMs;
    const robot = this.#robot;
    if (kind === "kill") this.#player.selected = robot;
    const next: Strike =
      current !== undefined
        ? { ...current, toMs: fromMs }
        : kind === "cut"
          ? { kind, fromMs }
          : { kind, robot, fromMs };
    this.#change({ strikes: [...strikes.filter((each) => each !== current), next] });
  }

  #nameStrikes(): void {
    nameButtons(this.#browser, {
      isCut: this.#current("cut") !== undefined,
      isDown: this.#current("kill") !== undefined,
      robot: robotName(this.#robot),
    });
  }
}

void new Playground(globalThis as unknown as PlaygroundBrowser);
