/**
 * The static markup of the mesh dashboard.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { html } from "../../ui/web/html.ts";
import { renderDocument } from "../../ui/web/page.ts";
import { loadPageScript } from "../../ui/web/page_script.ts";
import { messageElements, playerElements } from "../../ui/web/player_markup.ts";

export async function meshPage(title: string): Promise<string> {
  return renderDocument({
    kind: "mesh",
    title,
    style: readFileSync(new URL("mesh_page.css", import.meta.url), "utf8"),
    script: await loadPageScript(new URL("../../ui/web/client/mesh.ts", import.meta.url)),
    main: html`<main>
      <h1 id="title">${title}</h1>
      <p id="agreement" role="status"><strong>Connecting…</strong></p>
      <p id="status" role="status"></p>
      <div id="sides"></div>
      <div id="details">
        <div id="trends"></div>
        <h2 id="nodes-heading">Nodes</h2>
        <section class="wide" tabindex="0" aria-labelledby="nodes-heading">
          <table id="nodes"></table>
        </section>
        <p class="hint">
          Lag is the time from a write until the node applies it. Lag and traffic are averages over
          five seconds. Retransmits, rejected datagrams and disk errors are totals since the node
          started. A dash means nothing to measure.
        </p>
        <h2>Replay</h2>
        ${playerElements({}, "node")} ${messageElements("node, type, message ID")}
      </div>
    </main>`,
    allowed: { "connect-src": "'self'" },
  });
}
