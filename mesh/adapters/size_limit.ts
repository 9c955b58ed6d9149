/**
 * The `sizeBytesMax` option of the adapters whose data an anonymous client can create.
 *
 * @module
 */
import { inspect } from "node:util";
import { getHeapStatistics } from "node:v8";
import { InvalidValueError, type Mesh, type MeshMap } from "../mod.ts";

/**
 * The factor by which a map may exceed its limit. Sessions and rate limits use the extra room for the
 * keys that exist already, and the cache for the writes of other servers.
 */
const HEADROOM = 1.25;

const MIB = 1024 * 1024;

/** The smallest limit. It leaves room for several values of the largest size. */
const SIZE_BYTES_MIN = MIB;

/** The limits of each mesh, by map name. All stores that use the same map share one. */
const LIMITS = new WeakMap<Mesh, Map<string, SizeLimit>>();

/**
 * The limit on the `sizeBytes` of a map. Every server holds the whole map, so each one announces its
 * own limit in an ephemeral key, and the smallest applies to all of them.
 */
export class SizeLimit {
  readonly #announcements: MeshMap<number>;
  readonly #mapName: string;
  /** The smallest option that a store on this server has set. */
  #optionBytes: number | undefined;
  #bytes = Infinity;

  private constructor(mesh: Mesh, mapName: string) {
    this.#announcements = mesh.map<number>("adapter-size-limits");
    this.#mapName = mapName;
    this.#announcements.onSiblingsChange(() => this.#update());
  }

  /**
   * Returns the limit of a map, after applying a store's option to it.
   *
   * @param heapShare The share of the heap that the map may use if no store sets the option.
   * @throws InvalidValueError if `sizeBytesMax` is not an integer of at least 1 MiB.
   */
  static of(
    mesh: Mesh,
    mapName: string,
    { sizeBytesMax, heapShare }: { sizeBytesMax: number | undefined; heapShare: number },
  ): SizeLimit {
    checkSize(sizeBytesMax);
    const limits = LIMITS.get(mesh) ?? new Map<string, SizeLimit>();
    const limit = limits.get(mapName) ?? new SizeLimit(mesh, mapName);
    LIMITS.set(mesh, limits.set(mapName, limit));
    if (sizeBytesMax !== undefined)
      limit.#optionBytes = Math.min(sizeBytesMax, limit.#optionBytes ?? Infinity);
    limit.#announce(
      limit.#optionBytes ?? Math.max(SIZE_BYTES_MIN, Math.floor(heapShare * heapLimitBytes())),
    );
    return limit;
  }

  /** The smallest limit of all live servers. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The size that the map must not exceed. */
  get bytesWithHeadroom(): number {
    return HEADROOM * this.#bytes;
  }

  #announce(bytes: number): void {
    this.#announcements.set(this.#mapName, bytes, { ephemeral: true });
    // The change event is delayed if the store is created in a listener.
    this.#update();
  }

  #update(): void {
    const siblings = this.#announcements.siblings(this.#mapName);
    this.#bytes = Math.min(...siblings.map(({ value }) => value).filter(isValidSize));
  }
}

function isValidSize(bytes: number): boolean {
  return Number.isSafeInteger(bytes) && bytes >= SIZE_BYTES_MIN;
}

function checkSize(bytes: number | undefined): void {
  if (bytes === undefined || isValidSize(bytes)) return;
  throw new InvalidValueError(
    `sizeBytesMax must be an integer of at least ${SIZE_BYTES_MIN}, got ${inspect(bytes)}`,
  );
}

/** Returns the memory that long-lived objects may use in this process. */
function heapLimitBytes(): number {
  // V8's own figure includes the young generation, which can be larger than a small old generation.
  const flags = [process.env["NODE_OPTIONS"], ...process.execArgv].join(" ");
  const oldSpaceMib = [...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1];
  return Math.min(
    getHeapStatistics().heap_size_limit,
    Number(oldSpaceMib) * MIB || Infinity,
    // Like V8, leave half of a container's memory for buffers, code and garbage.
    process.constrainedMemory() / 2 || Infinity,
  );
}
