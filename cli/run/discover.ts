/**
 * DNS service discovery for `hearsay run --discover`. Docker Compose does not pass the scale of a
 * service to other containers, but it resolves the service's name to one address per container.
 *
 * @module
 */
import { lookup } from "node:dns/promises";
import { usageError, UserError } from "../../lib/platform/user_error.ts";
import { ROBOTS_MAX } from "../../robots/settings.ts";

/** Returns the number of hosts to wait for: one for each IPv4 address of `hostname`, if any. */
export function discoverHosts(hostname: string): Promise<number> {
  return countAddresses(hostname).catch(() => 0);
}

/**
 * Returns the number of robots, assuming one process for each IPv4 address of `hostname`.
 *
 * @throws UserError if the name cannot be resolved or the run would be too large.
 */
export async function discoverRobots(hostname: string, robotsPerProcess = 1): Promise<number> {
  const processes = await countAddresses(hostname);
  const robots = processes * robotsPerProcess;
  if (robots <= ROBOTS_MAX) return robots;
  throw usageError(
    `a run can have at most ${ROBOTS_MAX} robots, but ${hostname} has ${processes} processes of ${robotsPerProcess}; start fewer processes or lower --robots-per-process`,
  );
}

async function countAddresses(hostname: string): Promise<number> {
  try {
    const records = await lookup(hostname, { all: true, family: 4 });
    return new Set(records.map(({ address }) => address)).size;
  } catch (error) {
    throw new UserError(
      `cannot discover robots: ${(error as Error).message}; start the robots first, or set --robots (HEARSAY_ROBOTS)`,
    );
  }
}
