/**
 * Entry point of the playground's web worker.
 *
 * @module
 */
import { type PlaygroundRequest, recordRuns } from "./record_runs.ts";

/**
 * The globals of a worker that Node.js lacks, and that look like a protocol's own variables. A draft
 * that forgets to declare one, such as a message's `name`, must fail here as it does in a terminal.
 */
const WORKER_GLOBALS = [
  "name",
  "origin",
  "location",
  "close",
  "caches",
  "scheduler",
  "postMessage",
];

const postResult = self.postMessage.bind(self);
for (let scope: object | null = self; scope !== null; scope = Reflect.getPrototypeOf(scope))
  for (const name of WORKER_GLOBALS) Reflect.deleteProperty(scope, name);

/** Simulates the settings sent by the page and posts the recordings back. */
self.addEventListener("message", ({ data }: MessageEvent<PlaygroundRequest>) => {
  postResult(recordRuns(data), { transfer: [] });
});
