/**
 * The program of a page about a recorded run.
 *
 * @module
 */
import { type Browser, find } from "./dom.ts";
import { readMessages, recordedRun } from "./load.ts";
import { showMessages } from "./message_view.ts";
import { Player } from "./player.ts";

export async function start(browser: Browser): Promise<void> {
  const status = find(browser, "#status");
  try {
    const run = await recordedRun(browser);
    const player = new Player(browser);
    player.show([{ name: "", run }]);
    player.playhead.seek(run.facts.endS);
    await new Promise<void>((drawn) => {
      browser.requestAnimationFrame(() => setTimeout(drawn));
    });
    await readMessages(browser, run);
    player.refresh();
    showMessages(browser, player.playhead, run);
    status.textContent = "";
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    status.textContent = `The pictures cannot be drawn here: ${why}`;
  }
}
