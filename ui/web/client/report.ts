/**
 * Entry point of the report page for a recorded run.
 *
 * @module
 */
import { find } from "./dom.ts";
import { readMessages, loadRun } from "./load.ts";
import { showMessages } from "./message_view.ts";
import { RunPlayer } from "./player.ts";

async function start(): Promise<void> {
  const status = find("#status");
  try {
    const run = await loadRun();
    const player = new RunPlayer();
    player.show([{ name: "", run }]);
    player.playhead.seek(run.metadata.endS);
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

void start();
