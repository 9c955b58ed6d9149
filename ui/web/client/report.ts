/**
 * Entry point of the report page for a recorded run.
 *
 * @module
 */
import { find } from "./dom.ts";
import { readMessages, loadRun, unpack } from "./load.ts";
import { showMessages } from "./message_view.ts";
import { RunPlayer } from "./player.ts";
import type { RunData } from "./run.ts";
import type { ReportWords } from "./panel_data.ts";
import { SecretPanel } from "./run_panels.ts";
import { knownWordsOf } from "./word_spread.ts";
import { WordView } from "./word_view.ts";

const BEFORE_SHUTDOWN_S = 0.001;

async function start(): Promise<void> {
  const status = find("#status");
  status.textContent = "Loading the replay…";
  try {
    const run = await loadRun();
    const player = new RunPlayer();
    player.isBelowVerdict = true;
    player.show([{ name: "", run }]);
    const packed = document.querySelector("#words");
    const words = packed && ((await unpack(packed)) as ReportWords);
    if (words) showSecret(player, run, words);
    player.playhead.seek(openingTimeS(run));
    await new Promise<void>((resolve) => {
      requestAnimationFrame(() => setTimeout(resolve));
    });
    await readMessages(run);
    player.refresh();
    showMessages(player.playhead, run);
    if (words && !run.metadata.groupSizes)
      void new WordView(player, run, words.secret, words.learnings);
    status.textContent = "";
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    status.textContent = `Cannot display the replay: ${reason}`;
  }
}

function showSecret(
  player: RunPlayer,
  run: RunData,
  { secret, knownWords, learnings }: ReportWords,
): void {
  const panel = new SecretPanel();
  const records = [...knownWordsOf(learnings, secret.shownCount), ...knownWords];
  panel.reset(secret);
  for (const record of records.sort((a, b) => a.atS - b.atS)) panel.add(record);
  player.playhead.onChange(() => panel.show(run, player.playhead.atS, player.selected));
}

/**
 * Returns the time that the replay shows first: the end, unless the run ends by stopping every node,
 * which would look like a failure. It then returns the moment before that shutdown.
 */
function openingTimeS({ robots, endS, metadata }: RunData): number {
  if (metadata.gossip || metadata.observed || robots.upAt(endS) > 0) return endS;
  const lastReturnS = Math.max(0, ...robots.outages.map(({ toS }) => toS).filter(Number.isFinite));
  const firstStop = robots.outages.find(({ fromS }) => fromS > lastReturnS);
  return firstStop === undefined ? endS : firstStop.fromS - BEFORE_SHUTDOWN_S;
}

void start();
