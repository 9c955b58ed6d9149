/**
 * Renders the playground as a self-contained HTML page that works offline.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { html, markup } from "../../ui/web/html.ts";
import { dataElement, hash, renderDocument } from "../../ui/web/page.ts";
import { MESSAGES, playerElements, SECRET, slider, STATUS } from "../../ui/web/player_markup.ts";
import {
  fileNameOf,
  isEditable,
  LIMITS,
  OWN_PROTOCOL,
  PROTOCOLS,
  PUBLISH_STEP_MS,
  ROUND_S,
  TOPOLOGIES,
} from "./settings.ts";

/**
 * Returns the playground's HTML.
 *
 * @param script Bundled script for the page.
 * @param simulator Bundled script for the web worker.
 */
export function playgroundPage(script: string, simulator: string): string {
  return renderDocument({
    kind: "playground",
    title: "How gossip spreads",
    style: readFileSync(new URL("page.css", import.meta.url), "utf8"),
    script,
    main: html`<main class="beside">
      ${STATUS} ${PANEL} ${EDITOR}
      <div class="run">
        <p id="problem" class="failed" role="alert"></p>
        <p id="notice" role="status"></p>
        ${SECRET} ${playerElements({ roundS: ROUND_S, gossip: {} })}
        <div id="curves" class="advanced"></div>
        <p id="setup" class="hint"></p>
      </div>
      <div id="run-messages" class="advanced">${MESSAGES}</div>
    </main>`,
    data: [
      dataElement('id="simulator"', simulator),
      dataElement('id="sources"', JSON.stringify(protocolSources())),
    ],
    // The worker inherits this policy, which lets it compile a draft but not reach the network.
    allowed: {
      "worker-src": "blob:",
      "script-src": `'${hash(script)}' 'unsafe-eval'`,
      // Chromium adds style attributes when the user types over highlighted code.
      "style-src-attr": "'unsafe-inline'",
    },
  });
}

/** Returns the source of each editable protocol, with the import that a user's file would have. */
export function protocolSources(): Record<string, string> {
  const entries = PROTOCOLS.filter(isEditable).map((name) => {
    const directory = name === OWN_PROTOCOL ? "docs/examples" : "robots/protocols";
    const file = new URL(`../../${directory}/${fileNameOf(name)}`, import.meta.url);
    const text = readFileSync(file, "utf8").replaceAll("\r\n", "\n");
    return [name, text.replace('"./types.ts"', '"hearsay/protocol"')] as const;
  });
  return Object.fromEntries(entries);
}

function setting(name: keyof typeof LIMITS, label: string, step = 1): string {
  return slider(name, label, [...LIMITS[name], step]);
}

function menu(id: string, label: string, values: readonly string[]): string {
  const options = values
    .map(
      (value) =>
        `<option value="${value}">${value === OWN_PROTOCOL ? "write your own" : value}</option>`,
    )
    .join("");
  return `<label class="slider">${label}<select id="${id}">${options}</select></label>`;
}

const PANEL = markup(`<div class="panel">
<section class="lesson" aria-labelledby="step-title">
${menu("protocol", "Protocol", PROTOCOLS)}
<p id="step-number"></p><h1 id="step-title" tabindex="-1"></h1>
<div id="explanation"><p id="step-text" aria-live="polite"></p>
<p id="step-changed" class="hint"><span></span> <button type="button" id="step-reset">Restore them</button></p></div>
<p id="result" role="status"></p>
<div class="row"><button type="button" id="step-skip">Skip lesson</button><button type="button" id="step-back">Back</button><button type="button" id="step-play">Play</button><button type="button" id="step-next">Next</button></div>
</section>
<div class="row faults"><button type="button" id="cut">Partition</button><button type="button" id="kill">Kill a robot</button></div>
<section class="settings" aria-label="Settings">
${setting("loss", "Loss", 5)}
<div class="advanced"><button type="button" id="edit"></button><p id="not-editable" class="hint">Anti-entropy is part of the engine. Choose another protocol to edit it, or write your own.</p></div>
<div id="parameters" class="advanced" role="group" aria-label="Parameters of the protocol"></div>
${menu("topology", "Topology", TOPOLOGIES)}
${setting("children", "Children per robot")}${setting("degree", "Degree")}${setting("rewire", "Rewiring probability", 0.01)}${setting("links", "Links per new robot")}
<label class="slider">Exchange<select id="exchange"><option value="push">push</option><option value="pull">pull</option><option value="push-pull">push-pull</option><option value="all">all three</option></select></label>
${setting("fanout", "Fanout")}
<label class="slider" for="robots">Robots<output id="robots-shown"></output><input type="range" id="robots" min="0" max="8"></label>
${setting("words", "Words")}${setting("publishEveryMs", "Stream: a word every", PUBLISH_STEP_MS)}${setting("duplicate", "Duplication", 5)}${setting("delayMs", "Delay", 5)}
${setting("crash", "Permanent crashes", 5)}${setting("crashAtMs", "Time of the crashes", 100)}${setting("quietMs", "Quiet period", 100)}
<label class="slider">Seed<span class="row"><input id="seed" maxlength="40"><button type="button" id="reseed">Next seed</button></span></label>
<button type="button" id="undo">Undo all partitions and kills</button>
</section>
<details id="commands" class="advanced"><summary>Reproduce this run in a terminal</summary>
<p>Run this in a clone of hearsay, or in a project that has installed it. <span id="download-hint">First download the file and move it there, under the name in the command.</span></p>
<pre id="command" tabindex="0"></pre><p id="trace"></p>
<p id="rounding" hidden>Node.js may round functions such as Math.log differently. If a message carries such a result, pass it through Math.fround to get the same trace.</p>
<p>With real robots, whose timing differs:</p><pre id="real-command" tabindex="0"></pre></details>
</div>`);

const EDITOR = markup(`<section id="editor" aria-labelledby="file-name" hidden>
<h2 id="file-name"></h2><p id="draft-status" class="hint" role="status"></p>
<div id="code"></div>
<div class="row"><button type="button" id="run">Run</button><button type="button" id="stop" disabled>Stop</button><button type="button" id="download">Download</button><button type="button" id="restore">Reset</button></div>
<p id="shortcuts" class="hint">Ctrl+Enter runs, Ctrl+F finds, and Ctrl+] indents (⌘ on a Mac). Tab leaves the editor.</p>
</section>`);
