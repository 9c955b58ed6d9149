/**
 * Plays runs: a ring for each, one time for all. Whatever the source is, it makes a {@linkcode Run} and shows it.
 *
 * @module
 */
import { type Browser, element, find, type PageElement } from "./dom.ts";
import { wayInWords } from "./finder.ts";
import { Playhead } from "./playhead.ts";
import { drawRing, seenAt } from "./ring.ts";
import type { Moment } from "./ring_messages.ts";
import type { Run } from "./run.ts";
import { surface } from "./surface.ts";
import { axisTime, drawTimeAxis } from "./time_axis.ts";

/** How long something stays in sight, in seconds of the one who watches. */
const FADE_S = 0.6;
const RING_MAX = 640;
/** What stands below the ring and must be seen with it. */
const BELOW = 370;
const RING_MIN = 300;
/** Of a ring without robots. */
const EMPTY_HEIGHT = 60;
const AXIS_HEIGHT = 150;
/** Rounds a second, or seconds of the run. */
export const SPEEDS: readonly number[] = [0.25, 0.5, 1, 2, 5, 10, 50];
/** The speed of who watches a run that goes on. */
export const REAL_TIME = "real time";
/** How long a run takes at first, if it can be. */
const PLAYED_S_MAX = 40;
/** Without gossip there are no rounds, but seconds. */
const SECOND = 1;

const IN_WORDS = {
  absent: "has not begun",
  up: "is up",
  done: "believes that all is said",
  winner: "has won",
  paused: "stands still",
  down: "is down",
} as const;

export interface Picture {
  /** Above the ring, where there are several. */
  readonly name: string;
  /** Below what robots know. */
  readonly remark?: string;
  readonly run: Run;
}

export class Player {
  readonly playhead: Playhead;
  /** The robot that is looked at, in all pictures. */
  selected: number | undefined;
  /** The message that is looked at, in one of them. */
  #way: number | undefined;
  /** The picture in which somebody looked last. */
  #picture = 0;
  readonly #browser: Browser;
  readonly #rings: PageElement;
  readonly #redrawAxis: () => void;
  #pictures: readonly Picture[] = [];
  #hasSpeed = false;
  #redrawRings: readonly (() => void)[] = [];

  constructor(browser: Browser) {
    this.#browser = browser;
    this.#rings = find(browser, "#rings");
    this.playhead = new Playhead(browser);
    this.playhead.onChange(() => this.#tell());
    const axis = find(browser, "#axis");
    this.#redrawAxis = surface(
      browser,
      axis,
      () => AXIS_HEIGHT,
      (sheet) => {
        const { atS, endS } = this.playhead;
        drawTimeAxis(this.#pictures, { atS, endS }, sheet);
      },
    ).redraw;
    this.#listen(axis);
  }

  /** Shows these runs, at the same moment as before. */
  show(pictures: readonly Picture[]): void {
    const isOther = pictures.length !== this.#pictures.length;
    this.#pictures = pictures;
    this.#way = undefined;
    const robots = Math.min(...pictures.map(({ run }) => run.robots.count));
    if (this.selected !== undefined && this.selected >= robots) this.selected = undefined;
    if (isOther) this.#makeRings();
    if (isOther) this.#picture = 0;
    if (!this.#hasSpeed) this.#chooseSpeed();
    this.#setSpeed();
    this.refresh();
  }

  play(): void {
    this.#setSpeed();
    this.playhead.play();
  }

  /** So that a long run does not take minutes. */
  #chooseSpeed(): void {
    const rounds = Math.max(...this.#pictures.map(({ run }) => run.endS)) / this.#roundS;
    const speed = SPEEDS.find((each) => each >= 1 && rounds / each <= PLAYED_S_MAX);
    const chosen = this.playhead.isOpen ? REAL_TIME : String(speed ?? SPEEDS.at(-1));
    find(this.#browser, "#speed").value = chosen;
    this.#hasSpeed = true;
  }

  #setSpeed(): void {
    const { value } = find(this.#browser, "#speed");
    this.playhead.speed = value === REAL_TIME ? 1 : Number(value) * this.#roundS;
  }

  /** Called when runs have grown. */
  refresh(): void {
    this.playhead.endS = Math.max(...this.#pictures.map(({ run }) => run.endS), 0);
    this.playhead.seek(this.playhead.atS);
  }

  /** Between two ticks of a robot. */
  get #roundS(): number {
    return this.#pictures[0]?.run.facts.roundS ?? SECOND;
  }

  #moment(picture: number): Moment {
    const { atS, speed } = this.playhead;
    const way = this.#picture === picture ? this.#way : undefined;
    return { atS, fadeS: FADE_S * speed, robot: this.selected, way };
  }

  #makeRings(): void {
    const figures = this.#pictures.map((_, i) => {
      const figure = element(this.#browser, "figure", "", "ring");
      const caption = element(this.#browser, "figcaption");
      const canvas = element(this.#browser, "canvas");
      figure.append(caption, canvas);
      return { figure, canvas, caption, i };
    });
    this.#rings.replaceChildren(...figures.map(({ figure }) => figure));
    this.#redrawRings = figures.map(({ canvas, caption, i }) => {
      const height = (): number => {
        if (this.#pictures[i]?.run.robots.count === 0) return EMPTY_HEIGHT;
        const room = Math.max(RING_MIN, this.#browser.innerHeight - BELOW);
        return Math.min(canvas.clientWidth, room, RING_MAX);
      };
      const { redraw, look } = surface(this.#browser, canvas, height, (sheet) => {
        const picture = this.#pictures[i];
        if (picture === undefined) return;
        const every = drawRing(picture.run, this.#moment(i), sheet);
        caption.replaceChildren(...this.#headline(picture, every));
      });
      canvas.addEventListener("click", ({ offsetX, offsetY }) => {
        const [run, sheet] = [this.#pictures[i]?.run, look()];
        if (run === undefined || sheet === undefined) return;
        this.#look(i, seenAt(run, this.#moment(i), sheet, offsetX, offsetY));
      });
      canvas.setAttribute("tabindex", "0");
      canvas.setAttribute("role", "application");
      canvas.setAttribute("aria-label", "Robots on a ring: arrow up and arrow down choose one.");
      canvas.addEventListener("keydown", (event) => {
        const by = { ArrowUp: -1, ArrowDown: 1 }[event.key];
        const count = this.#pictures[i]?.run.robots.count ?? 0;
        if (by === undefined || count === 0) return;
        event.preventDefault();
        const from = this.selected ?? (by === 1 ? -1 : count);
        this.#look(i, { robot: (from + by + count) % count, way: undefined });
      });
      return redraw;
    });
  }

  #look(picture: number, { robot, way }: Pick<Moment, "robot" | "way">): void {
    this.selected = robot;
    this.#way = way;
    this.#picture = picture;
    // Whoever shows the moment shows this, too.
    this.playhead.seek(this.playhead.atS);
  }

  #headline({ name, remark, run }: Picture, every: number): (PageElement | string)[] {
    const { atS } = this.playhead;
    const { count } = run.robots;
    if (count === 0) return ["Nobody has been heard of yet"];
    const counted = run.robots.total === 0 ? run.robots.upAt(atS) : run.robots.completeAt(atS);
    const figure = element(this.#browser, "strong", `${counted} of ${count}`);
    const remarks = [remark, every > 1 && `1 in ${every} messages drawn`].filter(Boolean);
    const small = remarks.map((text) => element(this.#browser, "small", String(text)));
    const label = element(this.#browser, "span", name, "name");
    return [...(name === "" ? [] : [label]), figure, ` ${claimOf(name, run)}`, ...small];
  }

  #tell(): void {
    const { atS, endS, isPlaying } = this.playhead;
    find(this.#browser, "#play").setAttribute("aria-label", isPlaying ? "Pause" : "Play");
    find(this.#browser, "#play").dataset["playing"] = String(isPlaying);
    const axis = find(this.#browser, "#axis");
    const hasRounds = this.#pictures[0]?.run.facts.roundS !== undefined;
    const round = hasRounds ? `round ${Math.floor((atS + 1e-6) / this.#roundS)}` : "";
    const seconds = `${atS.toFixed(2)} s`;
    axis.setAttribute("aria-valuenow", atS.toFixed(3));
    axis.setAttribute("aria-valuemax", endS.toFixed(3));
    axis.setAttribute("aria-valuetext", `${round}, ${seconds}`);
    find(this.#browser, "#round").textContent = round;
    find(this.#browser, "#seconds").textContent = seconds;
    find(this.#browser, "#about").textContent = this.#about();
    this.#redrawAxis();
    for (const redraw of this.#redrawRings) redraw();
  }

  /** What there is to say of the robot or the message that is looked at. */
  #about(): string {
    const { name, run } = this.#pictures[this.#picture] ?? {};
    if (run === undefined || run.robots.count === 0) return "";
    if (this.#way !== undefined) return wayInWords(run.messages, this.#way);
    if (this.selected === undefined) return "Click a robot or a message to learn more of it.";
    const { condition, known } = run.robots.at(this.selected, this.playhead.atS);
    const { total } = run.robots;
    const knowledge = total === 0 ? "" : ` and knows ${known} of ${total} words`;
    const where = name === "" ? "" : `${name}: `;
    return `${where}${run.facts.nodes[this.selected]} ${IN_WORDS[condition]}${knowledge}.`;
  }

  #listen(axis: PageElement): void {
    const { playhead } = this;
    const seekTo = (x: number): void =>
      playhead.seek(axisTime(x, { atS: playhead.atS, endS: playhead.endS }, axis.clientWidth));
    axis.addEventListener("pointerdown", ({ offsetX, pointerId }) => {
      axis.setPointerCapture(pointerId);
      playhead.pause();
      seekTo(offsetX);
    });
    axis.addEventListener("pointermove", ({ offsetX, buttons }) => {
      if (buttons !== 0) seekTo(offsetX);
    });
    find(this.#browser, "#speed").addEventListener("change", () => this.#setSpeed());
    const toggle = (): void => {
      if (playhead.isPlaying) playhead.pause();
      else this.play();
    };
    const step = (by: 1 | -1): void => {
      playhead.pause();
      playhead.seek(this.#nextEventS(by));
    };
    find(this.#browser, "#play").addEventListener("click", toggle);
    find(this.#browser, "#back").addEventListener("click", () => step(-1));
    find(this.#browser, "#forward").addEventListener("click", () => step(1));
    const keys: Readonly<Record<string, () => void>> = {
      " ": toggle,
      ArrowLeft: () => step(-1),
      ArrowRight: () => step(1),
      PageUp: () => playhead.seek(playhead.atS - this.#roundS),
      PageDown: () => playhead.seek(playhead.atS + this.#roundS),
      Home: () => playhead.seek(0),
      End: () => playhead.seek(playhead.endS),
    };
    this.#browser.document.documentElement.addEventListener("keydown", (event) => {
      const action = keys[event.key];
      if (action === undefined || event.ctrlKey || event.metaKey || event.altKey) return;
      // What has the focus keeps its own keys.
      if (event.defaultPrevented) return;
      const { tagName } = event.target;
      if (["INPUT", "SELECT", "TEXTAREA"].includes(tagName)) return;
      if (["BUTTON", "SUMMARY"].includes(tagName) && event.key === " ") return;
      event.preventDefault();
      action();
    });
  }

  /** When the next message leaves or arrives, or the last one did. */
  #nextEventS(by: 1 | -1): number {
    const { atS } = this.playhead;
    const [from, to] = by === 1 ? [atS, atS + this.#roundS] : [atS - this.#roundS, atS];
    const times = this.#pictures
      .flatMap(({ run }) => run.messages.ways.listed(from, to))
      .flatMap(({ fromS, toS }) => [fromS, toS])
      .filter((timeS) => (timeS - atS) * by > 1e-6);
    if (times.length === 0) return atS + by * this.#roundS;
    return times.reduce((a, b) => (Math.abs(b - atS) < Math.abs(a - atS) ? b : a));
  }
}

/** What is said of those that were counted; briefly beside others. */
function claimOf(name: string, { facts }: Run): string {
  const { words } = facts.gossip ?? {};
  if (words === undefined) return "are up";
  if (name !== "") return words === 1 ? "know it" : "know all";
  return words === 1 ? "know the word" : `know all ${words} words`;
}
