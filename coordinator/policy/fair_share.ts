/**
 * Computes how many robots each host should run.
 *
 * @module
 */

/** The ID and capacity that a host announces. */
export interface HostLoad {
  /** Unique ID of the host process. */
  readonly id: string;
  /**
   * Position in the order of arrival. Earlier hosts receive the remainder, so robots move only to a
   * host that joins and from one that leaves. @default 0
   */
  readonly arrival?: number;
  /** Maximum number of robots that the host can run. */
  readonly capacity: number;
  /**
   * Number of healthy robots on the host. Present only if others keep crashing or fail to start
   * there. The host receives more only if no other host has room.
   */
  readonly provenCapacity?: number | undefined;
}

/**
 * Distributes `robots` as evenly as the capacities allow. The result is deterministic, so hosts
 * agree without a leader.
 *
 * @returns The number of robots for each host ID.
 */
export function fairShares(hosts: readonly HostLoad[], robots: number): Map<string, number> {
  const sorted = [...hosts].sort(
    (a, b) => (a.arrival ?? 0) - (b.arrival ?? 0) || (a.id < b.id ? -1 : 1),
  );
  const shares = new Map(sorted.map(({ id }) => [id, 0]));
  const preferred = sorted.map((host) => ({ id: host.id, capacity: roomOf(host) }));
  fill(shares, sorted, fill(shares, preferred, robots));
  return shares;
}

/** Returns the number of robots that a host can be trusted with. */
export function roomOf({ capacity, provenCapacity = capacity }: HostLoad): number {
  return provenCapacity;
}

/** Adds `robots` to the smallest shares, and returns the number for which there is no room. */
function fill(shares: Map<string, number>, hosts: readonly HostLoad[], robots: number): number {
  let rest = robots;
  for (;;) {
    const open = hosts.filter(({ id, capacity }) => shares.get(id)! < capacity);
    if (rest === 0 || open.length === 0) return rest;
    const each = Math.max(1, Math.floor(rest / open.length));
    const level = Math.min(...open.map(({ id }) => shares.get(id)!)) + each;
    for (const { id, capacity } of open) {
      const share = shares.get(id)!;
      const more = Math.max(0, Math.min(level - share, capacity - share, rest));
      shares.set(id, share + more);
      rest -= more;
    }
  }
}
