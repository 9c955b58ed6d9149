/**
 * Reconstructs the tree along which one word spread. Every edge comes from a robot's own record of
 * the message that taught it the word, so nothing is inferred from timing. Does not use the DOM.
 *
 * @module
 */
import { parseRanges, rangesInclude } from "../../../lib/knowledge.ts";
import type { KnownWordsRecord, Learning } from "./panel_data.ts";
import type { RunData } from "./run.ts";

/** One generation of a robot that had the word. A restarted robot has to learn it again. */
export interface WordHolder {
  readonly robot: string;
  readonly generation: number;
  /** When it got the word, or `undefined` if it passed the word on without reporting that. */
  readonly atS?: number;
  /** When the message with the word was sent, if its sender reported it. */
  readonly sentS?: number | undefined;
  readonly isPublisher?: boolean;
  parent?: WordHolder;
  readonly children: WordHolder[];
}

export class WordSpread {
  readonly run: RunData;
  readonly word: number;
  /** When the word was first published, or 0 if it has existed from the start. */
  readonly publishedS: number;
  /** All holders in depth-first order, so that each follows the one that it learned from. */
  readonly holders: WordHolder[] = [];
  readonly #byRobot: ReadonlyMap<string, WordHolder[]>;
  readonly #starts: ReadonlyMap<string, Learning[]>;

  /** @param learnings In chronological order. */
  constructor(run: RunData, learnings: readonly Learning[], word: number) {
    this.run = run;
    this.word = word;
    const own = learnings.filter(({ words }) => rangesInclude(words, word));
    const holders = new Map<string, WordHolder>();
    for (const learning of own) {
      const { robot, generation, atS, message = -1 } = learning;
      const sentS = run.messages.sentS[message];
      const isPublisher = learning.from?.robot === robot;
      holders.set(keyOf(learning), { robot, generation, atS, sentS, isPublisher, children: [] });
    }
    this.publishedS = run.metadata.gossip?.stream ? (own[0]?.atS ?? 0) : 0;
    for (const learning of own) {
      if (learning.from === undefined || learning.from.robot === learning.robot) continue;
      const holder = holders.get(keyOf(learning))!;
      holder.parent = holders.get(keyOf(learning.from)) ?? { ...learning.from, children: [] };
      holders.set(keyOf(learning.from), holder.parent);
      holder.parent.children.push(holder);
    }
    const visit = (holder: WordHolder): void => {
      this.holders.push(holder);
      // With the latest child first, the edges of the drawn tree do not cross.
      for (const child of holder.children.toReversed()) visit(child);
    };
    for (const holder of holders.values()) if (holder.parent === undefined) visit(holder);
    const oldestFirst = this.holders.toSorted((a, b) => a.generation - b.generation);
    this.#byRobot = Map.groupBy(oldestFirst, ({ robot }) => robot);
    this.#starts = Map.groupBy(
      learnings.filter(({ from }) => from === undefined),
      ({ robot }) => robot,
    );
  }

  /** Returns the generations of a robot that had the word, oldest first. */
  holdersOf(robot: string): readonly WordHolder[] {
    return this.#byRobot.get(robot) ?? [];
  }

  /** Returns the reported starts of a robot, oldest first. */
  startsOf(robot: string): readonly Learning[] {
    return this.#starts.get(robot) ?? [];
  }

  /** Returns when a holder was found to be down, or `Infinity` if it lasted until the end. */
  endOf({ robot, generation, atS }: WordHolder): number {
    const { robots, metadata } = this.run;
    const starts = this.startsOf(robot);
    const sinceS = atS ?? starts.findLast((start) => start.generation <= generation)?.atS ?? 0;
    const nextS = starts.find((start) => start.generation > generation)?.atS ?? Infinity;
    // If an outage ends without a new start, the robot was wrongly reported as down.
    const outage = robots.outages.find(
      ({ robot: slot, condition, fromS, toS }) =>
        metadata.nodes[slot] === robot && condition === "down" && fromS >= sinceS && toS >= nextS,
    );
    return Math.min(nextS, outage?.fromS ?? Infinity, this.crashS(robot));
  }

  /** Returns when a robot crashed for good, or `Infinity` if it did not before the end. */
  crashS(robot: string): number {
    const { robots, metadata, endS } = this.run;
    const atS = metadata.crashes ? robots.crashS(metadata.nodes.indexOf(robot)) : Infinity;
    return atS <= endS ? atS : Infinity;
  }

  /** Checks whether the records show that a robot had the word at `atS`. */
  had(robot: string, atS: number): boolean {
    return this.holdersOf(robot).some(
      (holder) => (holder.atS ?? Infinity) <= atS && atS < this.endOf(holder),
    );
  }

  /** Counts the messages that are known to have carried the word. */
  countMessages(): number {
    return this.run.messages.deliveries
      .list(this.publishedS, Infinity)
      .filter(({ message, isCopy }) => !isCopy && this.isIn(message)).length;
  }

  /** Checks whether a message is known to have carried the word. */
  isIn(message: number): boolean {
    return rangesInclude(this.run.messages.wordsOf(message) ?? "", this.word);
  }
}

/** Returns the holders from the root of the tree to `holder`. */
export function pathTo(holder: WordHolder): WordHolder[] {
  return [...(holder.parent === undefined ? [] : pathTo(holder.parent)), holder];
}

/** Accumulates what each robot has learned of the first `shownCount` words, for the secret panel. */
export function knownWordsOf(
  learnings: readonly Learning[],
  shownCount: number,
): KnownWordsRecord[] {
  const bitsets = new Map<string, Uint8Array>();
  return learnings.map((learning) => {
    const { atS, robot, known, words } = learning;
    const bitset =
      bitsets.get(keyOf(learning))?.slice() ?? new Uint8Array(Math.ceil(shownCount / 8));
    bitsets.set(keyOf(learning), bitset);
    for (const [first, last] of parseRanges(words)) {
      for (let i = first; i <= last && i < shownCount; i++) bitset[i >> 3]! |= 1 << (i & 7);
    }
    return { atS, node: robot, robot, isWinner: false, count: known, bitset };
  });
}

function keyOf({ robot, generation }: Pick<Learning, "robot" | "generation">): string {
  return `${robot} ${generation}`;
}
