/**
 * The player as a page about a run or a mesh that goes on.
 *
 * @module
 */
import { fileURLToPath } from "node:url";
import { html } from "../../ui/web/html.ts";
import type { PageServer } from "../../ui/web/http_server.ts";
import { inlineModules } from "../../ui/web/inline_modules.ts";
import { renderedPage } from "../../ui/web/page.ts";
import { controlElements, MESSAGES, playerElements } from "../../ui/web/player_markup.ts";
import type { LiveRun } from "./live_run.ts";
import { type LiveServerOptions, serveLive } from "../../ui/web/live_server.ts";
import { metricsText } from "./metrics.ts";

export interface LivePageOptions extends Omit<LiveServerOptions, "page" | "metrics"> {
  readonly live: Pick<LiveRun, "tally" | "ending">;
  /** What there is to see. */
  readonly shows: { readonly roundS?: number; readonly gossip?: unknown };
}

/** @throws UserError when the port is not to be had. */
export function serveRun({ live, shows, ...options }: LivePageOptions): Promise<PageServer> {
  const page = livePage(shows, options.obey !== undefined);
  const metrics = (): string => metricsText(live.tally, live.ending !== undefined);
  return serveLive({ ...options, page, metrics });
}

function livePage(shows: LivePageOptions["shows"], hasControls: boolean): string {
  return renderedPage({
    title: "hearsay: live",
    style: "",
    script: inlineModules(fileURLToPath(new URL("../../ui/web/client/live.ts", import.meta.url))),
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
