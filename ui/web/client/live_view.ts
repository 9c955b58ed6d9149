/**
 * Plays the messages of a run or mesh while the server is streaming them.
 *
 * @module
 */
import { pluralize, formatThousands } from "../../../lib/format.ts";
import { find } from "./dom.ts";
import { type MessageView, showMessages } from "./message_view.ts";
import { bindFaultControls, type FaultSliderValues, showNetwork } from "./fault_controls.ts";
import { formatCountsByName } from "./messages.ts";
import { RunPlayer } from "./player.ts";
import { describeSetup, RunData, type RunBlock, type RunMetadata } from "./run.ts";
import { subscribeToEvents, showStatus } from "./server_events.ts";

interface TimedBlock {
  readonly untilS: number;
  readonly block: RunBlock;
  /** Totals since the start of the run. */
  readonly figures: {
    readonly sent: number;
    readonly sentByName?: readonly (readonly [name: string, count: number])[];
    readonly lost: number;
    readonly unreachable?: number;
    readonly restarts: number;
    /** Number of robots that have not started. */
    readonly missing: number;
  };
}

/**
 * Seconds of data to buffer before playing. The server sends data every 100 ms, so this is enough
 * to avoid stalls.
 */
const BUFFER_S = 0.3;

/** Playback is considered live if it is within this many seconds of the latest event. */
const FOLLOW_THRESHOLD_S = 1;

/** How often to refresh the message diagram and the message list. */
const LIST_REFRESH_S = 1;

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
  const applyBlock = ({ untilS, block }: TimedBlock): void => {
    run?.add(block);
    if (run !== undefined) run.endS = untilS;
  };
  const figures = document.querySelector("#figures");
  const controls = document.querySelector<HTMLElement>("#fault-controls");
  if (controls !== null) {
    bindFaultControls(player, () => run, `commands${location.search}`);
  }
  /** Description of how the run ended, once it has. */
  let outcome: string | undefined;
  let isPaused = false;
  let isWaiting = false;
  let silence = "none";
  const onMetadata = (data: string): void => {
    const {
      title,
      metadata,
      isFresh,
      isPaused: isPausedNow,
      isWaiting: isWaitingNow,
      network,
    } = JSON.parse(data) as {
      title: string;
      metadata: RunMetadata;
      isFresh: boolean;
      isPaused: boolean;
      isWaiting: boolean;
      network: FaultSliderValues;
    };
    // Metadata that follows the outcome, or needs other markup, belongs to the next run. Reloading
    // resets every view.
    const hasCharts = document.querySelector("#observation") !== null;
    if (outcome !== undefined || hasCharts !== (metadata.observed !== undefined)) {
      disconnect();
      return location.reload();
    }
    if (controls !== null) showNetwork(network);
    find("#title").textContent = title;
    document.querySelector("#setup")?.replaceChildren(describeSetup(metadata));
    if (isFresh) blocks = [];
    // The run's clock starts over when the pause ends, and at time zero.
    if (isWaiting && isFresh) {
      listedS = 0;
      silence = "none";
      isSeekPending = true;
    }
    isPaused = isPausedNow;
    isWaiting = isWaitingNow;
    run = new RunData(metadata);
    for (const block of blocks) applyBlock(block);
    const { knownFromS = 0 } = metadata;
    const remark = knownFromS > 0 ? `history before ${knownFromS.toFixed(0)} s was discarded` : "";
    player.show([{ name: "", run, remark }]);
    listMessages();
    updateStatus();
  };
  const onBlock = (data: string): void => {
    const block = JSON.parse(data) as TimedBlock;
    blocks.push(block);
    applyBlock(block);
    const { sent, sentByName, lost, unreachable, restarts, missing } = block.figures;
    const outage = unreachable ? `, ${formatThousands(unreachable)} not confirmed by Redis` : "";
    const names = sentByName ? ` (${formatCountsByName(sentByName)})` : "";
    const notStarted = missing > 0 ? `, ${pluralize(missing, "robot")} not started` : "";
    // Hide the totals until the first message is sent.
    if (figures !== null && sent > 0)
      figures.textContent = `${pluralize(sent, "message")} sent${names}, ${formatThousands(lost)} lost${outage}, ${pluralize(restarts, "restart")}${notStarted}`;
    player.refresh();
    if (block.untilS > listedS + LIST_REFRESH_S) listMessages();
  };
  const updateStatus = (): void => {
    document.querySelector("#pause")?.toggleAttribute("hidden", !isPaused || outcome !== undefined);
    if (outcome !== undefined) showStatus(outcome, false);
    else if (isPaused) showStatus("Paused", false);
    else if (isWaiting) showStatus("Waiting for the robots to load…", false);
    else if (silence === "none") showStatus(liveStatus, false);
    else if (silence === "ticks-paused") showStatus("The tick queues are paused", false);
    else if (run?.robots.upAt(run.endS) === 0) showStatus("Waiting for the first robot…", false);
    else showStatus("No recent reports. This view may be stale.", true);
    updateStaleness();
  };
  /** Keeps the headings from presenting old data as current. */
  const updateStaleness = (): void => {
    player.isStale = find("#status").classList.contains("failed");
    player.refresh();
    const isCurrent = !player.isStale && outcome === undefined;
    const title = document.querySelector("#redis-title");
    if (title !== null) title.textContent = isCurrent ? "In Redis now" : "In Redis when last read";
  };
  let isFollowing = true;
  /** Whether to jump to the live position once the buffer is filled. */
  let isSeekPending = false;
  const follow = (): void => {
    if (!isSeekPending || playhead.endS - playhead.startS < BUFFER_S) return;
    isSeekPending = false;
    playhead.seek(playhead.endS - BUFFER_S);
    player.play();
  };
  const disconnect = subscribeToEvents({
    open: () => {
      // If the user has rewound, keep that position across reconnects.
      const isAtEnd = playhead.endS - playhead.atS < FOLLOW_THRESHOLD_S;
      isFollowing = run === undefined || (playhead.isPlaying && isAtEnd);
      if (controls !== null) find("#command-error").textContent = "";
      updateStatus();
    },
    metadata: onMetadata,
    block: (data) => {
      onBlock(data);
      follow();
    },
    present: () => {
      isSeekPending = isFollowing;
      follow();
    },
    silence: (data) => {
      silence = JSON.parse(data) as string;
      updateStatus();
    },
    over: (data) => {
      outcome = JSON.parse(data) as string;
      if (document.querySelector("#again") === null) disconnect();
      playhead.isLive = false;
      disable("#fault-controls :is(button, input), #end");
      run?.messages.end(run.endS, run.metadata.isReported);
      updateStatus();
      player.refresh();
      // A viewer who arrives after the end sees the result first.
      if (!playhead.isPlaying && !playhead.isPaused) playhead.seek(playhead.endS);
      listMessages();
    },
    shutdown: () => {
      disconnect();
      disable("aside :is(button, input)");
      find("#figures").append(" (hearsay has exited)");
    },
    ...handlers,
    error: (data) => {
      updateStaleness();
      handlers["error"]?.(data);
    },
  });
  return { player, currentRun: () => run };
}

/** Disables controls. Hiding them instead would change the layout. */
function disable(selector: string): void {
  for (const control of document.querySelectorAll(selector))
    control.toggleAttribute("disabled", true);
}
