/**
 * Static markup for the player and the message view, which the page scripts populate.
 *
 * @module
 */
import { REAL_TIME, SPEEDS } from "./client/speeds.ts";
import { type Html, markup } from "./html.ts";

function speedOptions(hasRounds: boolean): string {
  const speeds = SPEEDS.map((speed) => {
    const selected = speed === 1 ? " selected" : "";
    const text = hasRounds ? `${speed} round${speed === 1 ? "" : "s"}/s` : `${speed}×`;
    return `<option value="${speed}"${selected}>${text}</option>`;
  });
  return [...speeds, `<option>${REAL_TIME}</option>`].join("");
}

function legendEntry(size: number, shapes: string, text: string, width = size): string {
  return `<li><svg viewBox="0 0 ${width} ${size}" aria-hidden="true">${shapes}</svg>${text}</li>`;
}

const ROBOT = '<circle class="full" cx="7" cy="7" r="4"/>';

/** Additional legend entries for runs in which robots exchange the words of a secret. */
const WORD_LEGEND = [
  legendEntry(10, '<path class="know" d="M0 5h30"/>', "words known", 30),
  legendEntry(10, '<path class="expected" d="M1 5h28"/>', "predicted", 30),
  legendEntry(
    10,
    '<circle class="full" cx="5" cy="5" r="4"/>',
    'payload<span id="payload-names"></span>',
  ),
  legendEntry(
    10,
    '<circle class="other" cx="5" cy="5" r="2.5"/>',
    'metadata<span id="metadata-names"></span>',
  ),
].join("");

/** Legend entry for the histogram that other systems show instead of the words known. */
const ACTIVITY_LEGEND = legendEntry(
  10,
  '<path class="full" d="M0 4h4v6H0zM6 0h4v10H6z"/>',
  "messages per second",
);

const COMMON_LEGEND = [
  legendEntry(10, '<circle class="hollow" cx="5" cy="5" r="3.5"/>', "duplicated"),
  legendEntry(10, '<path class="vanished" d="M1 1l8 8M1 9l8-8"/>', "dropped"),
  legendEntry(10, '<path class="refused" d="M1 1h8v8H1z"/>', "rejected"),
  legendEntry(14, '<circle class="vanished" cx="7" cy="7" r="6" stroke-dasharray="3 2"/>', "down"),
].join("");

const CRASHED_LEGEND = legendEntry(
  14,
  '<circle class="crashed" cx="7" cy="7" r="6" stroke-dasharray="3 2"/>',
  "crashed for good",
);

const WINNER_LEGEND = [
  legendEntry(14, `${ROBOT}<circle class="hollow" cx="7" cy="7" r="6"/>`, "quiescent"),
  legendEntry(14, `${ROBOT}<circle class="winner" cx="7" cy="7" r="6"/>`, "winner"),
].join("");

interface RunKind {
  readonly roundS?: number;
  readonly gossip?: { readonly stream?: unknown };
  readonly observed?: unknown;
}

/** Returns the markup of the legend entries that apply to a run. */
export function legendEntries(run: RunKind): string {
  return run.gossip === undefined
    ? ACTIVITY_LEGEND + COMMON_LEGEND + (run.observed ? CRASHED_LEGEND : "")
    : WORD_LEGEND +
        COMMON_LEGEND +
        CRASHED_LEGEND +
        (run.gossip.stream || run.observed ? "" : WINNER_LEGEND);
}

/** Returns the player's markup. `run` determines the speed units and legend entries. */
export function playerElements(run: RunKind, noun: "robot" | "node" = "robot"): Html {
  return markup(`<section class="player" aria-label="Player">
<div id="rings" data-noun="${noun}"></div>
<p id="about" class="hint" aria-live="polite"></p>
<table id="distribution" aria-label="Distribution of knowledge" hidden><thead><tr><th scope="col">words known</th><th scope="col" colspan="2">robots</th></tr></thead><tbody></tbody></table>
<div class="transport">
<button type="button" id="back" aria-label="Previous event"><svg viewBox="0 0 16 16" aria-hidden="true"><path d="M3 3v10M13 3 6 8l7 5z"/></svg></button>
<button type="button" id="play" aria-label="Play"><svg viewBox="0 0 16 16" aria-hidden="true"><path class="to-play" d="M4 2.5 13.5 8 4 13.5z"/><path class="to-pause" d="M4 3h3v10H4zM9.5 3h3v10h-3z"/></svg></button>
<button type="button" id="forward" aria-label="Next event"><svg viewBox="0 0 16 16" aria-hidden="true"><path d="M13 3v10M3 3l7 5-7 5z"/></svg></button>
<select id="speed" aria-label="Speed">${speedOptions(run.roundS !== undefined)}</select>
<span id="time"><span id="round"></span> <span id="seconds"></span></span>
</div>
<p id="axis-title" class="hint">${run.gossip === undefined ? "Messages per second" : "Words known"}</p>
<canvas id="axis" tabindex="0" role="slider" aria-label="Time" aria-valuemin="0" aria-valuenow="0"></canvas>
<p id="bands" class="hint" hidden>The share of robots at each level of knowledge: the stronger the color, the more a robot knows. Drag along the chart to update the bars.</p>
<ul class="legend">${legendEntries(run)}</ul>
</section>`);
}

/** Returns a labeled slider that displays its value. */
export function slider(
  id: string,
  label: string,
  [min, max, step = 1]: readonly [min: number, max: number, step?: number],
): string {
  return `<label class="slider" for="${id}">${label}<output id="${id}-shown"></output><input type="range" id="${id}" min="${min}" max="${max}" step="${step}"></label>`;
}

/** Markup for the words of the secret. */
export const SECRET: Html = markup(`<section id="secret" aria-labelledby="secret-title" hidden>
<h2 id="secret-title">Secret</h2><p id="secret-words" tabindex="0" dir="auto"></p>
</section>`);

/** Status line of a report page. The script replaces its text after loading. */
export const STATUS: Html = markup(
  '<p id="status" class="hint" role="status"><noscript>The interactive views require JavaScript.</noscript></p>',
);

/** Markup for the message diagram, search box and message list. */
export const MESSAGES: Html = messageElements("node, type, body text, =value");

/** Returns {@linkcode MESSAGES} for a page whose search offers other things, given as markup. */
export function messageElements(searchable: string): Html {
  return markup(`<section aria-labelledby="messages"><h2 id="messages">Messages</h2>
<div class="controls">
<input id="query" type="search" aria-label="Search" placeholder="Search: ${searchable}" aria-describedby="window">
<button type="button" id="previous">Previous</button><button type="button" id="next">Next</button>
<select id="show" aria-label="Message filter"><option value="all">all messages</option><option value="lost">undelivered messages</option></select>
<select id="clients" aria-label="Clients"><option value="shared">clients in one lane</option><option value="separate">one lane per client</option><option value="hidden">hide clients</option></select>
<button type="button" id="zoom-in">Zoom in</button><button type="button" id="zoom-out">Zoom out</button><button type="button" id="zoom-reset">Reset zoom</button>
</div>
<p id="window" class="hint" role="status"></p>
<div class="lanes"><canvas id="diagram" tabindex="0" role="application" aria-label="Message diagram. The list below has the same messages as text."></canvas><i class="crosshair" hidden></i></div>
<p class="hint">Zoom: Ctrl+wheel, + or -. Pan: drag or arrow keys. Select: click, n or p. Reset: Home. When there are too many messages to draw, stronger shading means more traffic.</p>
<pre id="message" tabindex="0" aria-live="polite">Select a message to see its body.</pre>
<details><summary>Messages in view</summary><div class="wide" tabindex="0"><table id="list"><thead><tr><th scope="col">sent (s)</th><th scope="col">from</th><th scope="col">to</th><th scope="col">type</th><th scope="col">latency</th><th scope="col">body</th></tr></thead><tbody></tbody></table></div><p id="list-more"></p></details>
</section>`);
}
