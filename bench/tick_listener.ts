/**
 * Child process that records when ticks arrive. Ticks come from its host or from a local timer.
 *
 * @module
 */
import type { ChildCommand } from "../robots/process/host_protocol.ts";

/**
 * Request from the parent process. `begin` starts a new recording of tick times, and `end` returns
 * the recording.
 */
export type TickRequest =
  | { readonly do: "begin"; readonly timerMs?: number }
  | { readonly do: "end" };

/** Tick arrival times in milliseconds, on the child's clock. */
export interface TickReply {
  readonly ticksMs: number[];
}

let ticksMs: number[] = [];
let timer: NodeJS.Timeout | undefined;

process.on("disconnect", () => process.exit(0));
process.on("message", (message: ChildCommand | TickRequest) => {
  if ("command" in message) {
    ticksMs.push(performance.now());
    return;
  }
  clearInterval(timer);
  const reply: TickReply = { ticksMs };
  ticksMs = [];
  if (message.do === "begin" && message.timerMs !== undefined) {
    timer = setInterval(() => ticksMs.push(performance.now()), message.timerMs);
  }
  process.send!(reply);
});
