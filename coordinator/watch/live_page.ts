/**
 * Serves the web page that shows an active run in real time.
 *
 * @module
 */
import { html } from "../../ui/web/html.ts";
import type { PageServer } from "../../ui/web/http_server.ts";
import { loadPageScript } from "../../ui/web/page_script.ts";
import { renderDocument } from "../../ui/web/page.ts";
import { controlElements, MESSAGES, playerElements } from "../../ui/web/player_markup.ts";
import type { LiveRun } from "./live_run.ts";
import { type LiveServerOptions, serveLive } from "../../ui/web/live_server.ts";
import { metricsText } from "./metrics.ts";

export interface LivePageOptions extends Omit<LiveServerOptions, "page" | "metrics"> {
  readonly live: Pick<LiveRun, "tally" | "ending">;
  /** Settings that determine which parts of the page are displayed. */
  readonly shows: { readonly roundS?: number; readonly gossip?: unknown };
  /** Whether to show the "End run" and "Run again" buttons. @default false */
  readonly hasSessionControls?: boolean;
}

const STYLE = `
header { grid-column: 1 / -1; }
#title { font-size: 1rem; }
#status { overflow-wrap: anywhere; }
aside code { white-space: nowrap; }
aside #figures { display: block; }`;

const STATUS = html`<p class="hint">
  <span id="status" role="status">Connecting…</span> <span id="figures"></span>
</p>`;

const SESSION_CONTROLS = html`<div class="row">
    <button type="button" id="end">End run</button>
    <button type="button" id="again">Run again</button>
  </div>
  <p class="hint">
    By default, no robot wins: they gossip until you end the run. To let one win, start with
    <code>--quiet-ms 10000</code>.
  </p>`;

/** Starts the server. @throws UserError if the port is unavailable. */
export async function serveRun(options: LivePageOptions): Promise<PageServer> {
  const { live } = options;
  const page = await livePage(options);
  const metrics = (): string => metricsText(live.tally, live.ending !== undefined);
  return serveLive({ ...options, page, metrics });
}

async function livePage({
  shows,
  execute,
  hasSessionControls = false,
}: LivePageOptions): Promise<string> {
  const hasControls = execute !== undefined;
  // The status varies in length. Below the buttons, it cannot move them while they are being used.
  const controls = html`<aside aria-label="Controls">
    ${controlElements()} ${hasSessionControls && SESSION_CONTROLS} ${STATUS}
  </aside>`;
  return renderDocument({
    title: "hearsay: live",
    style: STYLE,
    script: await loadPageScript(new URL("../../ui/web/client/live.ts", import.meta.url)),
    main: html`<main class="${hasControls ? "beside" : ""}">
      <header>
        <h1 id="title">hearsay</h1>
        ${!hasControls && STATUS}
      </header>
      ${playerElements(shows)} ${hasControls && controls} ${MESSAGES}
    </main>`,
    data: [],
    allowed: "connect-src 'self'",
  });
}
