/**
 * The part of a report that follows one word: its tree on a time axis, and its path to the selected
 * robot.
 *
 * @module
 */
import { formatThousands, pluralize } from "../../../lib/format.ts";
import { isLost } from "./delivery_outcome.ts";
import { element, find } from "./dom.ts";
import type { Learning, PageSecret } from "./panel_data.ts";
import type { RunPlayer } from "./player.ts";
import { type RunData, unitOf } from "./run.ts";
import { explainPaths, formatMs, holderName, type PathExplanation } from "./word_path.ts";
import { pathTo, type WordHolder, WordSpread } from "./word_spread.ts";

/** Height of a row of the tree in pixels, as in the style sheet. */
const ROW_HEIGHT = 28;

/** Dropped messages without the word that a path lists. A long partition causes thousands. */
const MISSED_STEPS_MAX = 8;

/** Length of the longest word that a heading repeats. A longer one is only marked in the secret. */
const QUOTED_LENGTH_MAX = 100;

export class WordView {
  readonly #player: RunPlayer;
  readonly #secret: PageSecret;
  readonly #word = find("#word", HTMLInputElement);
  readonly #robot = find("#robot", HTMLSelectElement);
  #spread: WordSpread;
  /** The row of each holder, and the lines that lead to it. */
  #rows = new Map<WordHolder, readonly [row: HTMLElement, edge: SVGElement]>();
  #selected: number | undefined;

  /** Shows the word that the page has selected. The run's messages must have been loaded. */
  constructor(player: RunPlayer, run: RunData, secret: PageSecret, learnings: readonly Learning[]) {
    this.#player = player;
    this.#secret = secret;
    this.#spread = new WordSpread(run, learnings, 0);
    const follow = (): void => {
      const isValid = this.#word.validity.valid;
      find("#word-result").hidden = !isValid;
      find("#word-error").textContent = isValid
        ? ""
        : `Enter a number from 0 to ${this.#word.max}.`;
      if (!isValid) return;
      this.#spread = new WordSpread(run, learnings, this.#word.valueAsNumber);
      this.#showTree();
      this.#showPath();
    };
    this.#robot.append(...run.metadata.nodes.map((name) => element("option", name)));
    this.#listen(follow);
    follow();
  }

  #listen(follow: () => void): void {
    const words = find("#secret-words");
    this.#word.addEventListener("input", follow);
    words.addEventListener("click", ({ target }) => {
      this.#word.value = (target as HTMLElement).dataset["index"] ?? this.#word.value;
      follow();
    });
    words.addEventListener("keydown", (event) => {
      const direction = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
      if (direction === undefined) return;
      event.preventDefault();
      if (direction === 1) this.#word.stepUp();
      else this.#word.stepDown();
      follow();
    });
    this.#robot.addEventListener("change", () => this.#select(this.#robot.value));
    find("#tree").addEventListener("keydown", (event) => {
      const direction = { ArrowUp: -1, ArrowDown: 1 }[event.key];
      if (direction === undefined) return;
      event.preventDefault();
      const rows = [...this.#rows.values()].map(([row]) => row);
      const next = rows[rows.indexOf(event.target as HTMLElement) + direction];
      next?.focus();
      next?.click();
    });
    this.#player.playhead.onChange(() => {
      if (this.#player.selected !== this.#selected) this.#showPath();
    });
  }

  #select(robot: string): void {
    const slot = this.#spread.run.metadata.nodes.indexOf(robot);
    this.#player.selected = slot < 0 ? undefined : slot;
    this.#player.refresh();
  }

  #showTree(): void {
    const spread = this.#spread;
    const { run, word, holders, publishedS } = spread;
    const text = this.#secret.words?.[word]?.trim() ?? "";
    const reached = run.metadata.nodes.filter(
      (robot, slot) =>
        run.robots.crashS(slot) === Infinity &&
        run.robots.at(slot, run.endS).condition !== "removed" &&
        spread.holdersOf(robot).length > 0,
    ).length;
    // A real run does not always record the words of a message.
    const isCounted = run.metadata.gossip?.stream !== undefined && !run.metadata.isReported;
    const cost = isCounted
      ? `, with ${pluralize(spread.countMessages(), "message")} that carried it`
      : "";
    const isQuoted = text !== "" && text.length <= QUOTED_LENGTH_MAX;
    find("#tree-title").replaceChildren(
      `The tree of ${unitOf(run.metadata)} ${word}`,
      ...(isQuoted ? [", “", element("bdi", text), "”"] : []),
      `: ${formatThousands(reached)} of ${pluralize(run.robots.populationAt(run.endS), run.metadata.crashes ? "survivor" : "robot")}${cost}`,
    );
    for (const [i, span] of [...find("#secret-words").children].entries()) {
      span.classList.toggle("selected", i === word);
    }
    const endS = holders.reduce((latest, { atS = 0 }) => Math.max(latest, atS), publishedS + 0.001);
    const x = (atS: number): string => `${(100 * (atS - publishedS)) / (endS - publishedS)}%`;
    const y = (holder: WordHolder): number => (holders.indexOf(holder) + 0.5) * ROW_HEIGHT;
    const drawing = shape("svg", { height: holders.length * ROW_HEIGHT, "aria-hidden": "true" });
    this.#rows = new Map();
    for (const holder of holders) {
      const { atS, sentS, parent } = holder;
      const edge = shape("g", {});
      if (atS !== undefined && parent !== undefined) {
        const sending = { x1: x(sentS ?? atS), y1: y(parent) };
        edge.append(
          shape("line", {
            ...sending,
            x2: x(parent.atS ?? sentS ?? atS),
            y2: y(parent),
            class: "wait",
          }),
          shape("line", { ...sending, x2: x(atS), y2: y(holder) }),
        );
      }
      if (atS !== undefined) edge.append(shape("circle", { cx: x(atS), cy: y(holder), r: 4 }));
      drawing.append(edge);
      this.#rows.set(holder, [this.#rowOf(holder), edge]);
    }
    for (const { message, outcome, fromS, isCopy } of run.messages.deliveries.list(
      publishedS,
      endS,
    )) {
      if (isCopy || !isLost(outcome) || !spread.isIn(message)) continue;
      const to = run.messages.to(message);
      const waiting = spread.holdersOf(to).find(({ atS = 0 }) => atS > fromS);
      if (waiting === undefined || spread.had(to, fromS)) continue;
      drawing.appendChild(shape("text", { x: x(fromS), y: y(waiting) })).textContent = "×";
    }
    find("#tree").replaceChildren(...[...this.#rows.values()].map(([row]) => row), drawing);
  }

  #rowOf(holder: WordHolder): HTMLElement {
    const { robot, atS, parent } = holder;
    const row = element("button");
    const origin = holder.isPublisher ? "publisher" : "its share";
    const source = parent ? `from ${parent.robot}` : atS === undefined ? "unknown" : origin;
    const time = atS === undefined ? "?" : formatMs(atS - this.#spread.publishedS);
    row.append(
      element("b", holderName(holder)),
      " ",
      element("span", source),
      " ",
      element("span", time),
    );
    // The arrow keys move between the rows, so that Tab need not pass a thousand of them.
    row.tabIndex = this.#rows.size === 0 ? 0 : -1;
    row.addEventListener("click", () => this.#select(robot));
    return row;
  }

  #showPath(): void {
    const spread = this.#spread;
    this.#selected = this.#player.selected;
    const robot = spread.run.metadata.nodes[this.#selected ?? -1] ?? "";
    this.#robot.value = robot;
    const onPath = new Set(spread.holdersOf(robot).flatMap(pathTo));
    for (const [holder, [row, edge]] of this.#rows) {
      row.ariaPressed = String(holder.robot === robot);
      edge.classList.toggle("on-path", onPath.has(holder));
    }
    const tree = find("#tree");
    const top = tree.querySelector<HTMLElement>("[aria-pressed=true]")?.offsetTop ?? 0;
    if (top < tree.scrollTop || top >= tree.scrollTop + tree.clientHeight) {
      tree.scrollTop = top - tree.clientHeight / 2;
    }
    const hint = `Select a robot to see how the ${unitOf(spread.run.metadata)} reached it, and what delayed it.`;
    find("#path").replaceChildren(
      ...(robot === ""
        ? [element("p", hint, "hint")]
        : explainPaths(spread, robot).map(pathElement)),
    );
  }
}

function pathElement({ title, summary, steps }: PathExplanation): HTMLElement {
  const omitted = new Set(steps.filter(({ kind }) => kind === "missed").slice(MISSED_STEPS_MAX));
  const list = element("ol");
  for (const { atS, kind, text } of steps.filter((step) => !omitted.has(step))) {
    const item = list.appendChild(element("li", "", kind));
    item.append(
      element("span", atS === undefined ? "?" : formatMs(atS)),
      " ",
      element("span", text),
    );
  }
  const more = `Not listed: ${pluralize(omitted.size, "more lost message")} to or from robots that had it.`;
  const path = element("div");
  path.append(element("h3", title), element("p", summary), list);
  if (omitted.size > 0) path.append(element("p", more, "hint"));
  return path;
}

function shape(tag: string, attributes: Readonly<Record<string, string | number>>): SVGElement {
  // Taking the namespace from the logo keeps the page free of URLs.
  const { namespaceURI } = document.querySelector("svg")!;
  const created = document.createElementNS(namespaceURI, tag) as SVGElement;
  for (const [name, value] of Object.entries(attributes)) created.setAttribute(name, String(value));
  return created;
}
