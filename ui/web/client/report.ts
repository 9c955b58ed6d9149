/**
 * Entry point of the report page for a recorded run.
 *
 * @module
 */
import { find } from "./dom.ts";
import { readMessages, loadRun } from "./load.ts";
import { showMessages } from "./message_view.ts";
import { RunPlayer } from "./player.ts";
import type { RunData } from "./run.ts";

const BEFORE_SHUTDOWN_S = 0.001;

async function start(): Promise<void> {
  const status = find("#status");
  try {
    const run = await loadRun();
    const player = new RunPlayer();
    player.isBelowVerdict = true;
    player.show([{ name: "", run }]);
    player.playhead.seek(openingTimeS(run));
    await new Promise<void>((resolve) => {
      requestAnimationFrame(() => setTimeout(resolve));
    });
    await readMessages(run);
    player.refresh();
    showMessages(player.playhead, run);
    status.textContent = "";
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    status.textContent = `Cannot display the replay: ${reason}`;
  }
}

/**
 * Returns the time that the replay shows first: the end, unless the run ends by stopping every node,
 * which would look like a failure. It then returns the moment before that shutdown.
 */
function openingTimeS({ robots, endS }: RunData): number {
  if (robots.total > 0 || robots.upAt(endS) > 0) return endS;
  const lastReturnS = Math.max(0, ...robots.outages.map(({ toS }) => toS).filter(Number.isFinite));
  const firstStop = robots.outages.find(({ fromS }) => fromS > lastReturnS);
  return firstStop === undefined ? endS : firstStop.fromS - BEFORE_SHUTDOWN_S;
}

void start();
