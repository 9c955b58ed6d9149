/**
 * Plays the messages of a run or mesh while the server is streaming them.
 *
 * @module
 */
import { formatDuration, formatThousands, pluralize } from "../../../lib/format.ts";
import { element, find } from "./dom.ts";
import { type MessageView, showMessages } from "./message_view.ts";
import { bindFaultControls, type FaultSliderValues } from "./fault_controls.ts";
import { formatCountsByName, formatOtherCounts } from "./messages.ts";
import { RunPlayer } from "./player.ts";
import {
  describeSetup,
  RunData,
  type RunBlock,
  type RunMetadata,
  type MessageTotals,
} from "./run.ts";
import { subscribeToEvents, showStatus } from "./server_events.ts";

interface TimedBlock {
  readonly untilS: number;
  readonly block: RunBlock;
  /** Totals since the start of the run. */
  readonly figures: MessageTotals & {
    readonly unreachable: number;
    readonly restarts: number;
    /** Number of robots that have not started. */
    readonly missing: number;
    /** The time from which the totals count instead, if Redis has trimmed the earlier events. */
    readonly sinceS?: number;
  };
}

/** How often to refresh the message diagram and the message list. */
const LIST_REFRESH_S = 1;

/** How often to check the page's lag, which grows even if nothing arrives. */
const STATUS_REFRESH_MS = 250;

/** The page is not live if the data that it has received is later than usual by this much. */
const DELAY_S_MAX = 2;

/** The drift between the server's clock and the browser's that each block may make up for. */
const DRIFT_S = 0.0001;

export interface LiveView {
  readonly player: RunPlayer;
  /** Returns the latest state of the run, if the server has described it. */
  readonly currentRun: () => RunData | undefined;
}

/**
 * Starts the player.
 *
 * @param handlers Additional or replacement handlers for server events.
 * @param liveStatus The status while the page is connected and up to date.
 */
export function startLiveView(
  handlers: Readonly<Record<string, (data: string) => void>> = {},
  liveStatus = "Live",
): LiveView {
  const player = new RunPlayer();
  const { playhead } = player;
  playhead.isLive = true;
  let blocks: TimedBlock[] = [];
  let run: RunData | undefined;
  let messages: MessageView | undefined;
  let listedS = 0;
  const listMessages = (): void => {
    if (run === undefined) return;
    listedS = run.endS;
    if (messages === undefined) messages = showMessages(playhead, run);
    else messages.show(run);
  };
  const applyBlock = ({ untilS, block, figures }: TimedBlock): void => {
    if (run === undefined) return;
    run.add(block);
    run.endS = untilS;
    run.traffic = figures.sinceS === undefined ? figures : undefined;
  };
  const hasControls = document.querySelector("#fault-controls") !== null;
  const showNetwork = hasControls
    ? bindFaultControls(player, () => run, `commands${location.search}`)
    : undefined;
  const catchUp = (): void => {
    player.resetSpeed();
    playhead.catchUp();
  };
  const catchUpButton = element("button");
  catchUpButton.id = "catch-up";
  catchUpButton.hidden = true;
  catchUpButton.addEventListener("click", () => {
    catchUp();
    // The button is about to disappear, and must not take the focus with it.
    find("#play").focus({ preventScroll: true });
  });
  find(".transport").after(catchUpButton);
  /** Description of how the run ended, once it has. */
  let outcome: string | undefined;
  let isPaused = false;
  let isWaiting = false;
  let silence = "none";
  let connection: "loading" | "current" | "lost" = "lost";
  /** The browser's time at which the run's clock was at 0, going by the block that came fastest. */
  let zeroS = Infinity;
  const onMetadata = (data: string): void => {
    const {
      title,
      metadata,
      isFresh,
      isPaused: isPausedNow,
      isWaiting: isWaitingNow,
      network,
      faults,
    } = JSON.parse(data) as {
      title: string;
      metadata: RunMetadata;
      isFresh: boolean;
      isPaused: boolean;
      isWaiting: boolean;
      network: FaultSliderValues;
      faults: readonly string[];
    };
    // Metadata that follows the outcome, or needs other markup, belongs to the next run. Reloading
    // resets every view.
    const hasCharts = document.querySelector("#observation") !== null;
    if (outcome !== undefined || hasCharts !== (metadata.observed !== undefined)) {
      disconnect();
      return location.reload();
    }
    showNetwork?.(network);
    const faultsText = `Faults: ${faults.join("; ") || "none"}.`;
    document.querySelector("#faults-in-effect")?.replaceChildren(faultsText);
    find("#title").textContent = title;
    document.querySelector("#setup")?.replaceChildren(describeSetup(metadata));
    // The run's clock starts over when the pause ends, and at time zero.
    const hasRestarted = isWaiting && isFresh;
    if (isFresh) {
      blocks = [];
      zeroS = Infinity;
      listedS = 0;
      silence = "none";
    }
    isPaused = isPausedNow;
    isWaiting = isWaitingNow;
    run = new RunData(metadata);
    for (const block of blocks) applyBlock(block);
    const { knownFromS = 0 } = metadata;
    const remark = knownFromS > 0 ? `history before ${knownFromS.toFixed(0)} s was discarded` : "";
    player.show([{ name: "", run, remark }]);
    if (hasRestarted) catchUp();
    listMessages();
    updateStatus();
  };
  const onBlock = (data: string): void => {
    const block = JSON.parse(data) as TimedBlock;
    blocks.push(block);
    applyBlock(block);
    zeroS = Math.min(zeroS + DRIFT_S, performance.now() / 1000 - block.untilS);
    // Hide the totals until the first message is sent.
    if (block.figures.sent > 0)
      document.querySelector("#figures")?.replaceChildren(describeFigures(block));
    player.refresh();
    playhead.follow();
    if (block.untilS > listedS + LIST_REFRESH_S) listMessages();
  };
  const statusOf = (lag: string, delayS: number): [text: string, isError: boolean] => {
    if (outcome !== undefined) return [outcome, false];
    if (connection === "loading") return ["Loading…", false];
    if (silence === "ended") return ["The run has ended. Waiting for its result…", false];
    if (isPaused) return ["Paused", false];
    if (isWaiting) return ["Waiting for the robots to load…", false];
    if (delayS > DELAY_S_MAX) return [`${lag} behind. Waiting for the server…`, true];
    if (playhead.isBehind) return [`${lag} behind`, false];
    if (silence === "none") return [liveStatus, false];
    if (silence === "ticks-paused") return ["The tick queues are paused", false];
    if (run?.robots.upAt(run.endS) === 0) return ["Waiting for the first robot…", false];
    return ["No recent reports. This view may be stale.", true];
  };
  const updateStatus = (): void => {
    document.querySelector("#pause")?.toggleAttribute("hidden", !isPaused || outcome !== undefined);
    const delayS = Math.max(0, performance.now() / 1000 - zeroS - playhead.endS);
    const lag = formatDuration(1000 * Math.round(delayS + playhead.endS - playhead.atS));
    catchUpButton.hidden = !playhead.isBehind;
    catchUpButton.textContent = `Catch up (${lag} behind)`;
    if (connection !== "lost" || outcome !== undefined) showStatus(...statusOf(lag, delayS));
    // The headings must not present old data as current.
    const isStale = find("#status").classList.contains("failed");
    const isCurrent = !isStale && outcome === undefined;
    const title = isCurrent ? "In Redis now" : "In Redis when last read";
    document.querySelector("#redis-title")?.replaceChildren(title);
    if (isStale === player.isStale) return;
    player.isStale = isStale;
    player.refresh();
  };
  const statusTimer = setInterval(updateStatus, STATUS_REFRESH_MS);
  const disconnect = subscribeToEvents({
    open: () => {
      connection = "loading";
      document.querySelector("#command-error")?.replaceChildren();
      updateStatus();
    },
    metadata: onMetadata,
    block: onBlock,
    present: () => {
      connection = "current";
      updateStatus();
    },
    silence: (data) => {
      silence = JSON.parse(data) as string;
      updateStatus();
    },
    over: (data) => {
      outcome = JSON.parse(data) as string;
      if (document.querySelector("#again") === null) disconnect();
      clearInterval(statusTimer);
      playhead.endLive();
      disable("#fault-controls :is(button, input), #end");
      run?.messages.end(run.endS, run.metadata.isReported);
      updateStatus();
      player.refresh();
      listMessages();
    },
    shutdown: () => {
      disconnect();
      disable("aside :is(button, input)");
      find("#figures").append(" (hearsay has exited)");
    },
    ...handlers,
    error: (data) => {
      connection = "lost";
      updateStatus();
      handlers["error"]?.(data);
    },
  });
  return { player, currentRun: () => run };
}

function describeFigures({ figures }: TimedBlock): string {
  const { sent, sentByName, lost, corrupted, rejected, unreachable, restarts, missing, sinceS } =
    figures;
  return [
    sinceS !== undefined && `Since ${formatDuration(1000 * sinceS)}: `,
    `${pluralize(sent, "message")} sent${formatCountsByName(sentByName)}, ${formatThousands(lost)} lost`,
    formatOtherCounts({ corrupted, rejected, "not confirmed by Redis": unreachable }),
    `, ${pluralize(restarts, "restart")}`,
    missing > 0 && `, ${pluralize(missing, "robot")} not started`,
  ]
    .filter(Boolean)
    .join("");
}

/** Disables controls. Hiding them instead would change the layout. */
function disable(selector: string): void {
  for (const control of document.querySelectorAll(selector))
    control.toggleAttribute("disabled", true);
}
