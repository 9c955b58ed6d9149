/**
 * Caches the names of a run's groups, so that polling costs the same in a run of any size.
 *
 * @module
 */
import { isDeepStrictEqual } from "node:util";
import { isRobotId, type RobotId } from "../../lib/ids.ts";

/** A group belongs to a run if it was assigned a share of the secret or has registered. */
const SOURCES = ["assigned", "registered"] as const;

type Source = (typeof SOURCES)[number];

type Fetchers = Record<Source, () => Promise<Iterable<string>>>;

export class SlotCache {
  readonly #fetchers: Fetchers;
  readonly #cached = new Map<Source, { version: string; names: Iterable<string> }>();
  #slots: readonly RobotId[] = [];

  constructor(fetchers: Fetchers) {
    this.#fetchers = fetchers;
  }

  /**
   * Returns the sorted names, fetching only the sources whose version has changed. The same array
   * is returned until the names change.
   */
  async read(versions: Record<Source, string>): Promise<readonly RobotId[]> {
    await Promise.all(SOURCES.map((source) => this.#refresh(source, versions[source])));
    return this.#slots;
  }

  async #refresh(source: Source, version: string): Promise<void> {
    if (this.#cached.get(source)?.version === version) return;
    this.#cached.set(source, { version, names: await this.#fetchers[source]() });
    const all = new Set(this.#cached.values().flatMap(({ names }) => names));
    const slots = [...all].filter(isRobotId).sort();
    if (!isDeepStrictEqual(slots, this.#slots)) this.#slots = slots;
  }
}
