/**
 * Runs simulations in a web worker. While a slider is being dragged, only the latest request is
 * kept.
 *
 * The worker plans the page's settings as `sim` does, then simulates and records the run. It is
 * replaced after each draft that it has evaluated.
 *
 * @module
 */
import { find } from "../../ui/web/client/dom.ts";
import type { PlaygroundRequest, PlaygroundResult } from "./record_runs.ts";

/**
 * How long to wait for a result before showing the busy indicator. If the worker is still
 * processing an outdated request by then, it is restarted.
 */
const BUSY_DELAY_MS = 300;

export class Simulations {
  readonly #url: string;
  readonly #done: (result: PlaygroundResult) => void;
  #worker: Worker;
  /** The request that the worker is processing. */
  #sent: PlaygroundRequest | undefined;
  /** The most recent request, or `undefined` once it has completed. */
  #latest: PlaygroundRequest | undefined;

  /** @param done Receives the results of the latest request. */
  constructor(done: (result: PlaygroundResult) => void) {
    const program = find("#simulator").textContent ?? "";
    this.#url = URL.createObjectURL(new Blob([program], { type: "text/javascript" }));
    this.#done = done;
    this.#worker = this.#newWorker();
  }

  request(request: PlaygroundRequest): void {
    this.#latest = request;
    if (this.#sent === undefined) this.#send(request);
    setTimeout(() => {
      if (this.#latest !== request) return;
      this.#setStatus("Simulating…", true);
      if (this.#sent === request) return;
      this.#replaceWorker();
      this.#send(request);
    }, BUSY_DELAY_MS);
  }

  /** Ends the simulation in progress, even in an endless loop, and discards its result. */
  cancel(): void {
    if (this.#sent !== undefined) this.#replaceWorker();
    this.#latest = undefined;
    this.#setStatus("", false);
  }

  #replaceWorker(): void {
    this.#worker.terminate();
    this.#worker = this.#newWorker();
    this.#sent = undefined;
  }

  #send(request: PlaygroundRequest): void {
    this.#sent = request;
    this.#worker.postMessage(request, []);
  }

  #newWorker(): Worker {
    const worker = new Worker(this.#url);
    worker.addEventListener("message", ({ data }: MessageEvent<PlaygroundResult>) => {
      if (worker !== this.#worker) return;
      const isLatest = this.#sent === this.#latest;
      // A draft may have changed built-in objects, which must not affect the next run.
      if (this.#sent?.draft !== undefined) this.#replaceWorker();
      this.#sent = undefined;
      if (this.#latest === undefined) return;
      if (!isLatest) return this.#send(this.#latest);
      this.#latest = undefined;
      this.#setStatus("", false);
      this.#done(data);
    });
    worker.addEventListener("error", ({ message }) => {
      if (worker !== this.#worker) return;
      this.cancel();
      this.#done({ kind: "problem", plans: [], text: `Simulation failed: ${message}` });
    });
    return worker;
  }

  #setStatus(text: string, isBusy: boolean): void {
    find("#status").textContent = text;
    find("#stop", HTMLButtonElement).disabled = !isBusy;
    find("#rings").setAttribute("aria-busy", String(isBusy));
  }
}
