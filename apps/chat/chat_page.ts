/**
 * A chat in the browser: who has what, and what each one lacks, for all that is known here.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { type ChatEvent, shownMsOf } from "./core/event.ts";
import { counted } from "../../robots/engine/format.ts";
import { LiveFeed } from "../../coordinator/ui/web/live_feed.ts";
import { serveLive } from "../../coordinator/ui/web/live_server.ts";
import type { ChatPicture, ChatRow, Place } from "./client.ts";
import { html } from "../../coordinator/ui/web/html.ts";
import type { PageServer } from "../../coordinator/ui/web/http_server.ts";
import { inlineModules } from "../../coordinator/ui/web/inline_modules.ts";
import { renderedPage } from "../../coordinator/ui/web/page.ts";
import type { ChatNode } from "./chat_node.ts";
import { contentOf, gapText, stateText } from "./screen.ts";

/** What people look through, and a browser lays out in a frame. */
const ROWS_MAX = 200;

/** Between two pictures. */
const PAUSE_MS = 200;

const TIME_CHARACTERS = 8;

/**
 * Shows the chat of a participant until it is closed.
 *
 * @throws UserError when the port is not to be had.
 */
export async function serveChat(node: ChatNode, port: number, host: string): Promise<PageServer> {
  const feed = new LiveFeed();
  let last = "";
  const say = (): void => {
    const picture = pictureOf(node);
    const text = JSON.stringify(picture);
    if (text === last) return;
    last = text;
    // Who comes late needs the newest picture alone.
    feed.forget();
    feed.say("chat", picture);
  };
  const server = await serveLive({ feed, page: page(), port, host });
  say();
  const timer = setInterval(say, PAUSE_MS);
  return {
    url: server.url,
    close: async () => {
      clearInterval(timer);
      await server.close();
    },
  };
}

function pictureOf(node: ChatNode): ChatPicture {
  const { rows, participants, missing, isStable } = node.view();
  const all = [...participants].sort((a, b) => a.label.localeCompare(b.label, "en"));
  const placesOf = ({ author, seq }: ChatEvent): Place[] =>
    all.map(({ lacks }) => {
      if (lacks === undefined) return "has not said";
      const isLacked = lacks.some(
        (gap) => gap.author === author && gap.from <= seq && seq <= gap.to,
      );
      return isLacked ? "lacks it" : "has it";
    });
  const shown = rows.map((row): ChatRow => {
    if (row.kind === "gap")
      return { time: "", who: "", what: gapText(row), isStable: false, places: [] };
    const { event, label: who, isStable: isOld } = row;
    const time = new Date(shownMsOf(event)).toTimeString().slice(0, TIME_CHARACTERS);
    return { time, who, what: contentOf(event), isStable: isOld, places: placesOf(event) };
  });
  return {
    participants: all.map((each) => ({ label: each.label, state: stateText(each) })),
    rows: shown.slice(-ROWS_MAX),
    summary:
      missing > 0
        ? `${counted(missing, "message")} missing here`
        : isStable
          ? "Nothing is missing, for all that is known here"
          : "Something has just changed",
  };
}

function page(): string {
  return renderedPage({
    title: "hearsay: chat",
    style: readFileSync(new URL("page.css", import.meta.url), "utf8"),
    script: inlineModules(fileURLToPath(new URL("client.ts", import.meta.url))),
    main: html`<main>
      <p class="hint">
        <strong id="title">hearsay chat</strong>
        <span id="status" role="status">Connecting…</span>
        <span id="summary" role="status"></span>
      </p>
      <div class="wide">
        <table id="timelines">
          <thead></thead>
          <tbody></tbody>
        </table>
      </div>
    </main>`,
    data: [],
    allowed: "connect-src 'self'",
  });
}
