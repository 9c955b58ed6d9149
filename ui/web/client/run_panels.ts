/**
 * The parts of a run's live page that show the secret, the warnings and the data in Redis. The
 * playground and reports show the secret too. All text is inserted as text, never as markup.
 *
 * @module
 */
import { formatThousands, pluralize } from "../../../lib/format.ts";
import { RIGHT_TO_LEFT } from "./direction.ts";
import { element, find } from "./dom.ts";
import type { KnownWordsRecord, PageSecret, RedisState } from "./panel_data.ts";
import { isUp } from "./robots.ts";
import { type RunData, unitOf } from "./run.ts";

/** Time over which newly known words appear. Without it, a small run would be too fast to see. */
const REVEAL_MS = 900;

/** Number of recent warnings on the page. The summary in the terminal lists the others. */
const WARNINGS_MAX = 3;

/** Shows the secret at the playback position, as the selected robot or the winner knows it. */
export class SecretPanel {
  readonly #records = new Map<string, KnownWordsRecord[]>();
  #secret: PageSecret | undefined;
  #spans: HTMLElement[] = [];
  #winner: KnownWordsRecord | undefined;
  /** The record on display, or null before the first update. */
  #shown: KnownWordsRecord | undefined | null = null;

  /** Discards all records. */
  reset(secret: PageSecret): void {
    this.#records.clear();
    this.#winner = undefined;
    this.#shown = null;
    if (JSON.stringify(this.#secret) === JSON.stringify(secret)) return;
    this.#secret = secret;
    const words = secret.words ?? Array.from({ length: secret.shownCount }, () => " ");
    this.#spans = words.map((word) => element("span", word.trimEnd()));
    const paragraph = find("#secret-words");
    paragraph.replaceChildren();
    paragraph.classList.toggle("masked", secret.words === null);
    for (const [i, span] of this.#spans.entries()) {
      span.dataset["index"] = String(i);
      if (secret.words !== null) addIndexLabel(span);
      paragraph.append(span, words[i]!.endsWith(" ") ? " " : "");
    }
    find("#secret").hidden = false;
  }

  add(record: KnownWordsRecord): void {
    const records = this.#records.get(record.node) ?? [];
    this.#records.set(record.node, records);
    records.push(record);
    if (record.isWinner) this.#winner = record;
  }

  /**
   * @param selected Index of the node that the user selected, if any.
   * @param runName The name of the run, if several are compared.
   */
  show(run: RunData | undefined, atS: number, selected: number | undefined, runName = ""): void {
    if (run === undefined || this.#secret === undefined) return;
    const record = this.#recordAt(run, atS, selected);
    const { wordCount, words } = this.#secret;
    const shownCount = this.#spans.length;
    const name = selected === undefined ? "no robot is" : `${run.metadata.nodes[selected]} is not`;
    const isStream = run.metadata.gossip?.stream !== undefined;
    const subject = isStream ? "The stream" : "The secret";
    const title = [
      record === undefined
        ? `${subject}: ${name} running`
        : `${subject}, as ${record.isWinner ? "the winner " : ""}${record.robot} knows it: ${formatThousands(record.count)} of ${pluralize(wordCount, unitOf(run.metadata))}`,
      ...(runName === "" ? [] : [runName]),
      ...(shownCount < wordCount ? [`first ${formatThousands(shownCount)} shown`] : []),
      ...(words === null && run.metadata.isReported && !isStream
        ? ["hidden without --show-secret"]
        : []),
    ];
    setText("#secret-title", title.join(" · "));
    if (record === this.#shown) return;
    this.#shown = record;
    for (const [i, span] of this.#spans.entries()) {
      const bit = ((record?.bitset[i >> 3] ?? 0) >> (i & 7)) & 1;
      const isKnown = bit === 1 || record?.count === wordCount;
      span.style.setProperty("--reveal-delay", `${(i / shownCount) * REVEAL_MS}ms`);
      span.classList.toggle("known", isKnown);
      span.ariaHidden = String(!isKnown);
    }
  }

  #recordAt(run: RunData, atS: number, selected?: number): KnownWordsRecord | undefined {
    const recordOf = (slot: number): KnownWordsRecord | undefined => {
      if (!isUp(run.robots.at(slot, atS))) return undefined;
      return this.#records.get(run.metadata.nodes[slot]!)?.findLast((each) => each.atS <= atS);
    };
    if (selected !== undefined) return recordOf(selected);
    if (this.#winner !== undefined && this.#winner.atS <= atS) return this.#winner;
    for (const slot of run.metadata.nodes.keys()) {
      const record = recordOf(slot);
      if (record !== undefined) return record;
    }
    return undefined;
  }
}

export function showWarnings(warnings: readonly string[]): void {
  const recent = warnings.slice(-WARNINGS_MAX);
  find("#warnings").replaceChildren(...recent.map((warning) => element("p", warning)));
}

/** Shows every caveat of the verdict, which supersedes the warnings. */
export function showCaveats(caveats: readonly string[]): void {
  showWarnings([]);
  find("#caveats").replaceChildren(...caveats.map((caveat) => element("p", caveat)));
}

export function showRedisState(state: RedisState): void {
  const { inboxes, inboxCount, inboxEntries, tickQueues, supervision, restartJobs, winner } = state;
  find("#redis").hidden = false;
  const longest = inboxes.length < inboxCount ? ` The ${inboxes.length} longest are listed.` : "";
  setText(
    "#inbox-total",
    `Unread entries in ${pluralize(inboxCount, "stream")}: ${formatThousands(inboxEntries)}.${longest}`,
  );
  find("#inboxes").replaceChildren(
    ...inboxes.map(([name, entries]) => {
      const item = element("li", `${name} `);
      item.append(element("strong", formatThousands(entries)));
      return item;
    }),
  );
  if (document.querySelector("#winner-key"))
    setText("#winner-key", `GET ${winner.key}\n${winner.value ?? "(nil)"}`);
  setText(
    "#tick-total",
    tickQueues === null
      ? "None: with --ticks timer, each process has its own timer."
      : "Each host has a BullMQ queue, whose jobs start the rounds of gossip.",
  );
  showTable(
    "#tick-queues",
    ["queue", "host", "jobs", "state"],
    (tickQueues ?? []).map((queue) => [
      queue.name,
      queue.host,
      formatThousands(queue.jobs),
      queue.state,
    ]),
  );
  setText(
    "#restart-total",
    `The BullMQ queue "supervision" starts and restarts processes. It ${supervision.isPaused ? "is paused and " : ""}has ${pluralize(supervision.waiting, "job")} waiting.`,
  );
  showTable(
    "#restart-jobs",
    ["job", "robot", "reason", "state"],
    restartJobs.map((job) => [job.id, job.robot, job.reason, job.state]),
  );
}

/**
 * Adds the element in which a report shows a word's index. It has no direction of its own, so an
 * invisible mark before it keeps it with its word where the text changes direction.
 */
function addIndexLabel(span: HTMLElement): void {
  const letter = /^\p{L}/u.exec(span.textContent)?.[0];
  if (letter !== undefined) span.dataset["mark"] = RIGHT_TO_LEFT.test(letter) ? "\u200f" : "\u200e";
  const label = element("i");
  label.dataset["index"] = span.dataset["index"];
  span.prepend(label);
}

/** Replaces an element's text only if it differs, so that the user's selection is kept. */
function setText(selector: string, text: string): void {
  const target = find(selector);
  if (target.textContent !== text) target.textContent = text;
}

/** Fills a table whose last column is a state. Paused and failed rows are highlighted. */
function showTable(selector: string, titles: readonly string[], rows: readonly string[][]): void {
  const table = find(selector);
  table.hidden = rows.length === 0;
  table.replaceChildren(
    ...[titles, ...rows].map((cells, i) => {
      const row = element("tr", "", ["paused", "failed"].includes(cells.at(-1)!) ? "lost" : "");
      row.append(...cells.map((text) => element(i === 0 ? "th" : "td", text)));
      return row;
    }),
  );
}
