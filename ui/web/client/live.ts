/**
 * Entry point of the live page of a run.
 *
 * @module
 */
import { startLiveView } from "./live_view.ts";
import type { KnownWordsRecord, PageSecret, RedisState } from "./panel_data.ts";
import { SecretPanel, showCaveats, showRedisState, showWarnings } from "./run_panels.ts";

const secret = new SecretPanel();
const { player, currentRun } = startLiveView({
  secret: (data) => secret.reset(JSON.parse(data) as PageSecret),
  words: (data) => secret.add(JSON.parse(data) as KnownWordsRecord),
  observation: (data) => {
    // The server renders and escapes this markup.
    const charts = document.querySelector("#observation");
    if (charts) charts.innerHTML = JSON.parse(data) as string;
  },
  redis: (data) => showRedisState(JSON.parse(data) as RedisState),
  caveats: (data) => showCaveats(JSON.parse(data) as string[]),
  warnings: (data) => showWarnings(JSON.parse(data) as string[]),
});
player.playhead.onChange(() => secret.show(currentRun(), player.playhead.atS, player.selected));
