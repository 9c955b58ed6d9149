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
}

/** Starts the server. @throws UserError if the port is unavailable. */
export async function serveRun({ live, shows, ...options }: LivePageOptions): Promise<PageServer> {
  const page = await livePage(shows, options.execute !== undefined);
  const metrics = (): string => metricsText(live.tally, live.ending !== undefined);
  return serveLive({ ...options, page, metrics });
}

async function livePage(shows: LivePageOptions["shows"], hasControls: boolean): Promise<string> {
  return renderDocument({
    title: "hearsay: live",
    style: "",
    script: await loadPageScript(new URL("../../ui/web/client/live.ts", import.meta.url)),
    main: html`<main class="${hasControls ? "beside" : ""}">
      <p class="hint">
        <strong id="title"></strong> <span id="status" role="status">Connecting…</span>
        <span id="figures"></span>
      </p>
      ${playerElements(shows)} ${hasControls && controlElements()} ${MESSAGES}
    </main>`,
    data: [],
    allowed: "connect-src 'self'",
  });
}
