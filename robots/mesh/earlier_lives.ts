/**
 * What is left of earlier lives of a node: their names in the versions of all writes, and keys that belonged to
 * them alone. The present life decides when they can go. Nobody else does, because an earlier life may have
 * kept on its disk what no other member has seen.
 *
 * Once each member has held the same as this one, and known the same lives, all that anybody holds of earlier ones is
 * here: ALGORITHM.md says why ("Forgetting lives").
 *
 * @module
 */
import type { KvMap } from "../crdt/kv_map.ts";
import { endedGenerationsOf } from "../crdt/lives.ts";
import { versionOf } from "../crdt/version_vector.ts";
import type { Member } from "./member.ts";
import type { Membership } from "./membership.ts";

/**
 * All members have seen everything of the earlier lives, so this one can take over what they left.
 *
 * @param isKnown Called once without and once with it: then all have also seen what was written the first time.
 */
export type Inherited = (isKnown: boolean) => void;

export class GenerationCollector {
  readonly #state: KvMap;
  readonly #membership: Membership;
  readonly #inherited: Inherited;
  /** By member, the roster with which it has held the same as this one. */
  readonly #equal = new Map<string, number>();
  /** Whether all that anybody holds of earlier lives was here at some time. */
  #isWhole = false;
  #step: "none" | "begun" | "done" = "none";
  /** The last write of the first step. */
  #written = 0;

  constructor(state: KvMap, membership: Membership, inherited: Inherited) {
    this.#state = state;
    this.#membership = membership;
    this.#inherited = inherited;
  }

  /** A member holds the same as this one, and knows the same lives: it takes in nothing of earlier ones. */
  noteEqual({ id }: Member): void {
    this.#equal.set(id, this.#membership.roster);
  }

  /**
   * A later life of this node that is known by what it has written: the clock was put back. Perhaps no member
   * remembers it.
   */
  get later(): number | undefined {
    const { id, generation } = this.#membership.self;
    const last = this.#state.lastGenerationOf(id);
    return last > generation ? last : undefined;
  }

  /** Forgets their names when nobody can hold more of them. Returns whether there was anything to forget. */
  forget(): boolean {
    const { self, members, roster, hasStrangers } = this.#membership;
    const others = members.filter(({ id, status }) => id !== self.id && status !== "left");
    // Alone it cannot know what others hold.
    if (hasStrangers || others.length === 0) return false;
    // Whoever has died since then has held no more.
    this.#isWhole = others.every(({ id }) => this.#equal.get(id) === roster);
    if (!this.#isWhole) return false;
    return this.#state.forgetGenerations(self.id, self.generation - 1);
  }

  /** Whether the second step waits until all have seen what was written in the first one. */
  get isWaiting(): boolean {
    return this.#step === "begun";
  }

  /** Takes the next step when all members have seen enough. */
  inherit(): void {
    const { collected, node, versions } = this.#state;
    const ended = endedGenerationsOf(this.#membership.self.id);
    const last = versions.seenOf(ended);
    if (!this.#isWhole || this.#step === "done" || last === 0) return;
    if (versionOf(collected, ended) < last || versionOf(collected, node) < this.#written) return;
    this.#inherited(this.isWaiting);
    this.#step = this.isWaiting ? "done" : "begun";
    this.#written = versions.lastOf(node);
  }
}
