/**
 * Plays the messages of a run or mesh while the server is streaming them.
 *
 * @module
 */
import { formatDuration, formatThousands, pluralize } from "../../../lib/format.ts";
import { find } from "./dom.ts";
import { type MessageView, showMessages } from "./message_view.ts";
import { bindFaultControls, type FaultSliderValues } from "./fault_controls.ts";
import { LiveStatus } from "./live_status.ts";
import { formatCountsByName, formatOtherCounts } from "./messages.ts";
import { RunPlayer } from "./player.ts";
import {
  describeSetup,
  RunData,
  type RunBlock,
  type RunMetadata,
  type MessageTotals,
} from "./run.ts";
import { subscribeToEvents } from "./server_events.ts";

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
  const status = new LiveStatus(player, () => run, liveStatus);
  const onMetadata = (data: string): void => {
    const { title, metadata, isFresh, isPaused, isWaiting, network, faults } = JSON.parse(data) as {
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
    if (status.state.outcome !== undefined || hasCharts !== (metadata.observed !== undefined)) {
      disconnect();
      return location.reload();
    }
    showNetwork?.(network);
    const faultsText = `Faults: ${faults.join("; ") || "none"}.`;
    document.querySelector("#faults-in-effect")?.replaceChildren(faultsText);
    find("#title").textContent = title;
    document.querySelector("#setup")?.replaceChildren(describeSetup(metadata));
    // The run's clock starts over when the pause ends, and at time zero.
    const hasRestarted = status.state.isWaiting && isFresh;
    if (isFresh) {
      blocks = [];
      listedS = 0;
      status.reset();
    }
    run = new RunData(metadata);
    for (const block of blocks) applyBlock(block);
    const { knownFromS = 0 } = metadata;
    const remark = knownFromS > 0 ? `history before ${knownFromS.toFixed(0)} s was discarded` : "";
    player.show([{ name: "", run, remark }]);
    if (hasRestarted) status.catchUp();
    listMessages();
    status.update({ isPaused, isWaiting });
  };
  const onBlock = (data: string): void => {
    const block = JSON.parse(data) as TimedBlock;
    blocks.push(block);
    applyBlock(block);
    status.onBlock(block.untilS);
    // Hide the totals until the first message is sent.
    if (block.figures.sent > 0)
      document.querySelector("#figures")?.replaceChildren(describeFigures(block));
    player.refresh();
    playhead.follow();
    if (block.untilS > listedS + LIST_REFRESH_S) listMessages();
  };
  const disconnect = subscribeToEvents({
    open: () => {
      document.querySelector("#command-error")?.replaceChildren();
      status.update({ connection: "loading" });
    },
    metadata: onMetadata,
    block: onBlock,
    present: () => {
      playhead.follow();
      status.update({ connection: "current" });
    },
    silence: (data) => status.update({ silence: JSON.parse(data) as string }),
    over: (data) => {
      if (document.querySelector("#again") === null) disconnect();
      playhead.endLive();
      disable("#fault-controls :is(button, input), #end");
      run?.messages.end(run.endS, run.metadata.isReported);
      status.update({ outcome: JSON.parse(data) as string });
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
      status.update({ connection: "lost" });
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
