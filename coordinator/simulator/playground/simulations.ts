/**
 * Has runs simulated in a worker. While people move a slider only the newest request counts.
 *
 * @module
 */
import { type Browser, find } from "../../ui/web/client/dom.ts";
import type { Scenario } from "../world/scenario.ts";
import type { SimulatedRun } from "./simulator.ts";

/** After so long people are told that they wait, and nobody waits for what is no longer wanted. */
const PATIENCE_MS = 300;

interface PageWorker {
  addEventListener(
    type: "message",
    listener: (event: { readonly data: readonly SimulatedRun[] }) => void,
  ): void;
  addEventListener(type: "error", listener: (event: { readonly message: string }) => void): void;
  postMessage(scenarios: readonly Scenario[], transfer: []): void;
  terminate(): void;
}

export interface WorkerBrowser extends Browser {
  readonly Worker: new (url: string) => PageWorker;
}

export class Simulations {
  readonly #browser: WorkerBrowser;
  readonly #url: string;
  readonly #done: (runs: readonly SimulatedRun[]) => void;
  #worker: PageWorker;
  /** What the worker is at. */
  #sent: readonly Scenario[] | undefined;
  /** The newest request, until it is done. */
  #wanted: readonly Scenario[] | undefined;

  /** @param done Takes the runs of the newest request. */
  constructor(browser: WorkerBrowser, done: (runs: readonly SimulatedRun[]) => void) {
    const program = find(browser, "#simulator").textContent ?? "";
    this.#url = URL.createObjectURL(new Blob([program], { type: "text/javascript" }));
    this.#browser = browser;
    this.#done = done;
    this.#worker = this.#newWorker();
  }

  request(scenarios: readonly Scenario[]): void {
    this.#wanted = scenarios;
    if (this.#sent === undefined) this.#send(scenarios);
    setTimeout(() => {
      if (this.#wanted !== scenarios) return;
      this.#tell("Simulating…", true);
      if (this.#sent === scenarios) return;
      this.#worker.terminate();
      this.#worker = this.#newWorker();
      this.#send(scenarios);
    }, PATIENCE_MS);
  }

  #send(scenarios: readonly Scenario[]): void {
    this.#sent = scenarios;
    this.#worker.postMessage(scenarios, []);
  }

  #newWorker(): PageWorker {
    const worker = new this.#browser.Worker(this.#url);
    worker.addEventListener("message", ({ data }) => {
      if (worker !== this.#worker) return;
      const isWanted = this.#sent === this.#wanted;
      this.#sent = undefined;
      if (!isWanted) return this.#send(this.#wanted!);
      this.#wanted = undefined;
      this.#tell("", false);
      this.#done(data);
    });
    worker.addEventListener("error", ({ message }) => {
      this.#sent = undefined;
      this.#wanted = undefined;
      this.#tell(`This run cannot be simulated here: ${message}`, false);
    });
    return worker;
  }

  #tell(text: string, isBusy: boolean): void {
    find(this.#browser, "#status").textContent = text;
    find(this.#browser, "#rings").setAttribute("aria-busy", String(isBusy));
  }
}
