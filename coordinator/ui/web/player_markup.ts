/**
 * The elements that the scripts of pages fill: the player, and the messages of a run.
 *
 * @module
 */
import { REAL_TIME, SPEEDS } from "./client/player.ts";
import { type Html, markup } from "./html.ts";

function speedOptions(hasRounds: boolean): string {
  const speeds = SPEEDS.map((speed) => {
    const selected = speed === 1 ? " selected" : "";
    const text = hasRounds ? `${speed} round${speed === 1 ? "" : "s"}/s` : `${speed}×`;
    return `<option value="${speed}"${selected}>${text}</option>`;
  });
  return [...speeds, `<option>${REAL_TIME}</option>`].join("");
}

function key(size: number, shapes: string, text: string, width = size): string {
  return `<li><svg viewBox="0 0 ${width} ${size}" aria-hidden="true">${shapes}</svg>${text}</li>`;
}

const ROBOT = '<circle class="full" cx="7" cy="7" r="4"/>';

/** What robots that gossip about words have besides all others. */
const WORD_KEYS = [
  key(10, '<path class="know" d="M0 5h30"/>', "what all robots know", 30),
  key(10, '<path class="expected" d="M1 5h28"/>', "expected by theory", 30),
  key(10, '<circle class="full" cx="5" cy="5" r="4"/>', "message with words"),
  key(10, '<circle class="other" cx="5" cy="5" r="2.5"/>', "without"),
].join("");

const KEYS = [
  key(10, '<circle class="hollow" cx="5" cy="5" r="3.5"/>', "doubled"),
  key(10, '<path class="vanished" d="M1 1l8 8M1 9l8-8"/>', "lost"),
  key(10, '<path class="refused" d="M1 1h8v8H1z"/>', "refused"),
  key(14, '<circle class="vanished" cx="7" cy="7" r="6" stroke-dasharray="3 2"/>', "down"),
].join("");

const WINNER_KEYS = [
  key(14, `${ROBOT}<circle class="hollow" cx="7" cy="7" r="6"/>`, "believes that all is said"),
  key(14, `${ROBOT}<circle class="winner" cx="7" cy="7" r="6"/>`, "winner"),
].join("");

/** @param run What there is to see: rounds, and what robots know. */
export function playerElements(run: { readonly roundS?: number; readonly gossip?: unknown }): Html {
  const keys = run.gossip === undefined ? KEYS : WORD_KEYS + KEYS + WINNER_KEYS;
  return markup(`<section class="player" aria-label="Player">
<div id="rings"></div>
<p id="about" class="hint" aria-live="polite"></p>
<div class="transport">
<button type="button" id="back" aria-label="One event back"><svg viewBox="0 0 16 16" aria-hidden="true"><path d="M3 3v10M13 3 6 8l7 5z"/></svg></button>
<button type="button" id="play" aria-label="Play"><svg viewBox="0 0 16 16" aria-hidden="true"><path class="to-play" d="M4 2.5 13.5 8 4 13.5z"/><path class="to-pause" d="M4 3h3v10H4zM9.5 3h3v10h-3z"/></svg></button>
<button type="button" id="forward" aria-label="One event on"><svg viewBox="0 0 16 16" aria-hidden="true"><path d="M13 3v10M3 3l7 5-7 5z"/></svg></button>
<select id="speed" aria-label="Speed">${speedOptions(run.roundS !== undefined)}</select>
<span id="time"><span id="round"></span> <span id="seconds"></span></span>
</div>
<canvas id="axis" tabindex="0" role="slider" aria-label="Time" aria-valuemin="0"></canvas>
<ul class="legend">${keys}</ul>
</section>`);
}

/** What changes a run that goes on. */
export function controlElements(): Html {
  return markup(`<aside id="orders" aria-label="Faults">
<div class="row"><button type="button" id="cut">Cut in two</button><button type="button" id="kill">Kill a robot</button></div>
${slider("loss", "Lost", [0, 90, 5])}${slider("duplicate", "Doubled", [0, 90, 5])}${slider("delayMs", "Delay", [0, 100, 5])}
<p id="refusal" class="failed" role="status"></p>
</aside>`);
}

/** A slider that shows its value. */
export function slider(
  id: string,
  label: string,
  [min, max, step = 1]: readonly [min: number, max: number, step?: number],
): string {
  return `<label class="slider">${label}<output id="${id}-shown"></output><input type="range" id="${id}" min="${min}" max="${max}" step="${step}"></label>`;
}

/** What a page says that reads a record. */
export const STATUS: Html = markup(
  '<p id="status" class="hint" role="status">The pictures of this page need JavaScript.</p>',
);

/** The message diagram with its search and its list. */
export const MESSAGES: Html =
  markup(`<section aria-labelledby="messages"><h2 id="messages">Messages</h2>
<div class="controls">
<input id="query" type="search" aria-label="Search" placeholder="Search: node, type, part of a body, =value" aria-describedby="window">
<button type="button" id="previous">Previous</button><button type="button" id="next">Next</button>
<select id="show" aria-label="Which messages"><option value="all">all messages</option><option value="lost">lost ones</option></select>
<select id="clients" aria-label="Clients"><option value="one lane">clients in one lane</option><option value="a lane each">a lane for each client</option><option value="hidden">no clients</option></select>
<button type="button" id="zoom-in">Zoom in</button><button type="button" id="zoom-out">Zoom out</button><button type="button" id="whole">Whole run</button>
</div>
<p id="window" class="hint" role="status"></p>
<div class="lanes"><canvas id="diagram" tabindex="0" role="application" aria-label="Message diagram. The list below has the same messages as text."></canvas><i class="crosshair" hidden></i></div>
<p class="hint">Ctrl and the wheel or + and - zoom, drag or arrow keys move, a click or n and p select, Home shows all. Where there are too many messages for arrows, lanes are as dark as they are busy.</p>
<pre id="message" aria-live="polite">Select a message to see its body.</pre>
<details><summary>Messages in view</summary><div class="wide"><table id="list"><thead><tr><th scope="col">sent (s)</th><th scope="col">from</th><th scope="col">to</th><th scope="col">type</th><th scope="col">arrived after</th><th scope="col">body</th></tr></thead><tbody></tbody></table></div><p id="list-more"></p></details>
</section>`);
