/**
 * The program of a page about a run that goes on: what the server sends is played as it comes.
 *
 * @module
 */
import { counted, grouped } from "../../../../robots/engine/format.ts";
import { find } from "./dom.ts";
import { type MessageView, showMessages } from "./message_view.ts";
import { listenToOrders, type Network, showNetwork } from "./orders.ts";
import { Player } from "./player.ts";
import { Run, type RunBlock, type RunFacts } from "./run.ts";
import { type LiveBrowser, serverEvents, tellStatus } from "./server_events.ts";

interface TimedBlock {
  readonly untilS: number;
  readonly block: RunBlock;
  /** Since the beginning. */
  readonly figures: { readonly sent: number; readonly lost: number; readonly restarts: number };
}

/** Blocks come ten times a second: with so much in hand the picture never waits for one. */
const IN_HAND_S = 0.3;

/** Who is no further behind follows what goes on. */
const FOLLOWS_S = 1;

/** The diagram and the list grow so often. */
const LIST_S = 1;

export function start(browser: LiveBrowser): void {
  const tell = (text: string, isBad: boolean): void => tellStatus(browser, text, isBad);
  const player = new Player(browser);
  const { playhead } = player;
  playhead.isOpen = true;
  let blocks: TimedBlock[] = [];
  let run: Run | undefined;
  let messages: MessageView | undefined;
  let listedS = 0;
  const listMessages = (): void => {
    if (run === undefined) return;
    listedS = run.endS;
    if (messages === undefined) messages = showMessages(browser, playhead, run);
    else messages.show(run);
  };
  const take = ({ untilS, block }: TimedBlock): void => {
    run?.add(block);
    if (run !== undefined) run.endS = untilS;
  };
  const orders = browser.document.querySelector("#orders");
  if (orders !== null) {
    listenToOrders(browser, player, () => run, `orders${browser.location.search}`);
  }
  const show = (data: string): void => {
    const { title, facts, isFresh, network } = JSON.parse(data) as {
      title: string;
      facts: RunFacts;
      isFresh: boolean;
      network: Network;
    };
    if (orders !== null) showNetwork(browser, network);
    find(browser, "#title").textContent = title;
    if (isFresh) blocks = [];
    run = new Run(facts);
    for (const block of blocks) take(block);
    const { knownFromS = 0 } = facts;
    playhead.startS = knownFromS;
    const remark = knownFromS > 0 ? `what was before ${knownFromS.toFixed(0)} s is forgotten` : "";
    player.show([{ name: "", run, remark }]);
    listMessages();
  };
  const grow = (data: string): void => {
    const block = JSON.parse(data) as TimedBlock;
    blocks.push(block);
    take(block);
    const { sent, lost, restarts } = block.figures;
    // Nothing is said of what has not begun.
    if (sent > 0)
      find(browser, "#figures").textContent =
        `${counted(sent, "message")} sent, ${grouped(lost)} lost, ${counted(restarts, "restart")}`;
    player.refresh();
    if (block.untilS > listedS + LIST_S) listMessages();
  };
  let isSilent = false;
  const tellSilence = (): void => {
    if (!isSilent) tell("Live", false);
    else if (run?.robots.upAt(run.endS) === 0) tell("Waiting for somebody to begin…", false);
    else tell("Nobody reports: what is here may be old.", true);
  };
  let isFollowing = true;
  /** Whether to go to the present as soon as there is enough in hand. */
  let isDue = false;
  const follow = (): void => {
    if (!isDue || playhead.endS - playhead.startS < IN_HAND_S) return;
    isDue = false;
    playhead.seek(playhead.endS - IN_HAND_S);
    player.play();
  };
  const hangUp = serverEvents(browser, {
    open: () => {
      // Who has gone back stays at the moment that is looked at, also when the connection was lost.
      const isAtEnd = playhead.endS - playhead.atS < FOLLOWS_S;
      isFollowing = run === undefined || (playhead.isPlaying && isAtEnd);
      if (orders !== null) find(browser, "#refusal").textContent = "";
      tellSilence();
    },
    facts: show,
    block: (data) => {
      grow(data);
      follow();
    },
    present: () => {
      isDue = isFollowing;
      follow();
    },
    silence: (data) => {
      isSilent = data === "true";
      tellSilence();
    },
    over: (data) => {
      hangUp();
      playhead.isOpen = false;
      if (orders !== null) orders.hidden = true;
      run?.messages.end(run.endS);
      tell(JSON.parse(data) as string, false);
      player.refresh();
      listMessages();
    },
  });
}
