/**
 * The labels of an edge list's nodes. They serve only the user's input and output, so no scenario,
 * journal or configuration has them.
 *
 * @module
 */
import { nearest } from "../nearest.ts";
import { formatThousands, quote } from "../format.ts";
import { robotName } from "../ids.ts";
import { parseRange } from "../robot_list.ts";

/** `readTable` leaves none in a cell. */
const SEPARATOR = "\r";

/** More labels would take over five lines of a terminal. */
const LISTED_MAX = 20;

/** Enough to show how the nodes of a larger graph are numbered. */
const SAMPLE_SIZE = 3;

/** Comparing a misspelled label with more than these would delay its error. */
const COMPARED_MAX = 10_000;

export class NodeLabels {
  /** An array would take four times the memory, and its strings would keep the file's text alive. */
  readonly #text: string;
  readonly #count: number;

  /** @param labels The label of each robot, starting with r1. */
  constructor(labels: readonly string[]) {
    this.#text = labels.join(SEPARATOR);
    this.#count = labels.length;
  }

  get count(): number {
    return this.#count;
  }

  /** Returns the label of each robot, starting with r1. */
  toArray(count = this.#count): string[] {
    return this.#text.split(SEPARATOR, count);
  }

  /**
   * Says which robot each label is, or the first few. The caller must escape unprintable characters.
   *
   * @param hint Follows the number of labels that are left out.
   */
  describe(hint = ", which --json lists"): string {
    const isShort = this.#count <= LISTED_MAX;
    const labels = this.toArray(isShort ? LISTED_MAX : SAMPLE_SIZE);
    const pairs = labels.map((label, i) => `${robotName(i)} ${quote(label)}`).join(", ");
    return isShort
      ? pairs
      : `${pairs} and ${formatThousands(this.#count - SAMPLE_SIZE)} more${hint}`;
  }

  /** Names the robot whose label starts with `text`, or is spelled almost like it. */
  suggest(text: string): string | undefined {
    const labels = this.toArray(COMPARED_MAX);
    const lower = labels.map((label) => label.toLowerCase());
    const start = text.trim().toLowerCase();
    const similar = (start && lower.find((each) => each.startsWith(start))) || nearest(text, lower);
    if (similar === undefined) return undefined;
    const index = lower.indexOf(similar);
    return `${robotName(index)} ${quote(labels[index])}`;
  }

  /**
   * Replaces the labels in a list such as `London+r7` with their robots. A robot's name wins over a
   * label, and a label may contain a separator or stand in double quotes.
   *
   * @param onUnknown Gets a part that is neither.
   */
  toRobots(list: string, onUnknown: (label: string) => never): string {
    if (list.split(/[,+]/).every(parseRange)) return list;
    const labels = this.toArray();
    const resolve = (text: string): string => {
      if (parseRange(text)) return text;
      const spellings = [
        text,
        text
          .trim()
          .normalize()
          .replace(/^"(.*)"$/s, "$1"),
      ];
      const index = labels.findIndex((label) => spellings.includes(label));
      if (index >= 0) return robotName(index);
      const separator = ["+", ","].find((each) => text.includes(each));
      return separator ? text.split(separator).map(resolve).join("+") : onUnknown(text);
    };
    return resolve(list);
  }
}
