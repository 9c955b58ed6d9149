/**
 * Paces the ticks of the robots that share a process.
 *
 * @module
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import { sleep } from "../../lib/platform/deadline.ts";

/**
 * Robots ticked per turn of the event loop. Incoming messages are handled between turns, so an
 * overloaded process ticks less often instead of building up a backlog.
 */
const TICKS_PER_TURN = 256;

const CONGESTION_POLL_MS = 10;

/**
 * Ticks each robot once. The round pauses during congestion and then continues with the next robot,
 * so all robots slow down equally.
 */
export async function tickRound(
  robots: number,
  tick: (member: number) => void,
  isCongested: () => boolean,
): Promise<void> {
  for (let member = 0; member < robots; member++) {
    while (isCongested()) await sleep(CONGESTION_POLL_MS);
    tick(member);
    if ((member + 1) % TICKS_PER_TURN === 0) await nextTurn();
  }
}
