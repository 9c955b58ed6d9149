/**
 * The versions of the updates that a state holds, by origin, and up to which version all updates of an
 * origin were seen. So the updates that a peer lacks are found without looking at the others. Memory is
 * bounded by the state.
 *
 * @module
 */
import type { VersionRun, Versioned, Versions } from "./entries.ts";
import { forgetEnded, hasEnded, isEndedGenerations, lastGenerationIn } from "./lives.ts";
import { type VersionVector, versionOf } from "./version_vector.ts";

interface Held {
  readonly keys: Map<number, string>;
  last: number;
}

/** For types whose updates are never replaced. */
export class HeldVersions implements Versions {
  readonly #held = new Map<string, Held>();
  readonly #seen = new Map<string, number>();

  /** `version` of `origin` is held from now on, in the entry at `key`. */
  hold(origin: string, version: number, key: string): void {
    let held = this.#held.get(origin);
    if (held === undefined) this.#held.set(origin, (held = { keys: new Map(), last: 0 }));
    held.keys.set(version, key);
    held.last = Math.max(held.last, version);
    this.note(origin, version);
  }

  /** `version` of `origin` is not held in the entry at `key` any more. */
  release(origin: string, version: number, key: string): void {
    const keys = this.#held.get(origin)?.keys;
    if (keys?.get(version) === key) keys.delete(version);
  }

  /** `version` of `origin` was seen, though perhaps it need not be held. */
  note(origin: string, version: number): void {
    if (version === versionOf(this.#seen, origin) + 1) this.raise(origin, version);
  }

  /** Everything of `origin` up to `version` was seen. */
  raise(origin: string, version: number): void {
    if (version <= versionOf(this.#seen, origin)) return;
    const { keys, last = 0 } = this.#held.get(origin) ?? {};
    let to = version;
    while (to < last && keys!.has(to + 1)) to += 1;
    this.#seen.set(origin, to);
  }

  /**
   * All lives up to `life` have ended, and everything of them was seen: only those of which something is held
   * are remembered.
   *
   * @param ended The origin that stands for them.
   */
  forget(ended: string, generation: number): void {
    if (generation <= versionOf(this.#seen, ended)) return;
    this.#seen.set(ended, generation);
    forgetEnded(this.#seen, this.#seen);
    for (const [origin, { keys }] of this.#held) {
      if (keys.size === 0 && hasEnded(this.#seen, origin)) this.#held.delete(origin);
    }
  }

  /** Up to where everything of `origin` was seen. */
  seenOf(origin: string): number {
    return versionOf(this.#seen, origin);
  }

  /** The highest version of `origin` that was ever held. */
  lastOf(origin: string): number {
    return this.#held.get(origin)?.last ?? 0;
  }

  /** The key of the entry that holds `version` of `origin`. */
  keyOf(origin: string, version: number): string | undefined {
    return this.#held.get(origin)?.keys.get(version);
  }

  /** What is held of `origin` above `version`, ascending. */
  *above(origin: string, version: number): Generator<[version: number, key: string]> {
    const held = this.#held.get(origin);
    if (held === undefined) return;
    const { keys, last } = held;
    let missing = 0;
    for (let next = version + 1; next <= last; next++) {
      const key = keys.get(next);
      if (key !== undefined) yield [next, key];
      else if (++missing > keys.size) {
        // Without this, an invented number would make the loop endless.
        const far = [...keys].filter(([other]) => other > next);
        yield* far.sort(([x], [y]) => x - y);
        return;
      }
    }
  }

  seen(): VersionVector {
    return new Map(this.#seen);
  }

  beyond(): VersionRun[] {
    const runs: { origin: string; from: number; to: number }[] = [];
    for (const origin of this.#origins()) {
      let run: { origin: string; from: number; to: number } | undefined;
      for (const [version] of this.above(origin, this.seenOf(origin))) {
        if (run?.to === version - 1) run.to = version;
        else runs.push((run = { origin, from: version, to: version }));
      }
    }
    return runs;
  }

  *newer(theirs: VersionVector): Generator<Versioned> {
    for (const origin of this.#origins()) {
      for (const [version, key] of this.above(origin, versionOf(theirs, origin))) {
        yield { origin, version, key };
      }
    }
  }

  mentionedOf(origin: string): number {
    return this.lastOf(origin);
  }

  /** Updates count as seen only when they are held, whatever a peer claims. */
  adopt(_theirs: VersionVector): void {}

  #origins(): string[] {
    return [...this.#held.keys()].sort();
  }
}

/** For types in which an update can replace another one, which no replica holds any more. */
export class ReplacedVersions extends HeldVersions {
  readonly #own: string;
  /** By origin, the highest version that was mentioned, even if it was never held. */
  readonly #mentioned = new Map<string, number>();

  /**
   * @param own The origin of what is written here.
   * @throws RangeError when it has no name.
   */
  constructor(own: string) {
    super();
    if (own === "") throw new RangeError("cannot number writes because their node has no name");
    this.#own = own;
  }

  /**
   * The number for what is written here next.
   *
   * @throws RangeError when there is none up to 2^53 - 1.
   */
  nextOwn(): number {
    const last = this.lastOf(this.#own);
    if (last < Number.MAX_SAFE_INTEGER) return last + 1;
    throw new RangeError(
      `cannot write because "${this.#own}" as it has no number left: got ${last}`,
    );
  }

  /** Notes that `version` exists, according to a joined entry or to `origin` itself. */
  mention(origin: string, version: number): void {
    if (version > versionOf(this.#mentioned, origin)) this.#mentioned.set(origin, version);
  }

  /** The number of the last life of a node up to `upTo` that is known here; or 0. */
  lastGenerationOf(id: string, upTo = Infinity): number {
    return lastGenerationIn(this.#mentioned, id, upTo);
  }

  override forget(ended: string, generation: number): void {
    super.forget(ended, generation);
    this.#mentioned.set(ended, Math.max(generation, versionOf(this.#mentioned, ended)));
    forgetEnded(this.#mentioned, this.#mentioned);
  }

  override mentionedOf(origin: string): number {
    return Math.max(this.lastOf(origin), this.#mentioned.get(origin) ?? 0);
  }

  /**
   * Versions count as seen only up to the highest one that was mentioned. Otherwise a peer that claims
   * too much by mistake would cause later updates to be missed. A true claim is repeated until it is
   * confirmed.
   */
  override adopt(theirs: VersionVector): void {
    for (const [origin, version] of theirs) {
      if (isEndedGenerations(origin)) {
        if (hasEnded(new Map([[origin, version]]), this.#own)) this.mention(origin, version);
        else this.forget(origin, version);
        continue;
      }
      // No peer can have seen future writes of this node.
      const most = origin === this.#own ? this.lastOf(origin) : this.mentionedOf(origin);
      this.raise(origin, Math.min(version, most));
    }
  }
}
