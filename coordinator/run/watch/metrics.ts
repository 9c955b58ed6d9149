/**
 * The figures of a run in the text format of Prometheus. None is about a single robot.
 *
 * @module
 */
import type { RunTally } from "../observe/run_tally.ts";

/** @param isOver Whether the run has ended. */
export function metricsText(tally: RunTally, isOver: boolean): string {
  const robots = [...tally.robots.values()];
  const known = robots.reduce((sum, robot) => sum + robot.known, 0);
  const total = robots.reduce((sum, robot) => sum + robot.total, 0);
  return [
    metric("up", "gauge", "Whether the run goes on.", isOver ? 0 : 1),
    metric("robots", "gauge", "Robots that were heard of.", robots.length),
    metric("robots_complete", "gauge", "Robots that know every word.", tally.complete),
    metric("known_ratio", "gauge", "What all robots know of all words.", known / (total || 1)),
    // Not one figure with labels: a message that was delayed may have been delivered, too.
    ...Object.entries({ ...tally.messages }).map(([what, count]) =>
      metric(`messages_${what}_total`, "counter", `Messages that were ${what}.`, count),
    ),
    metric(
      "update_messages_total",
      "counter",
      "Messages sent that carried words.",
      tally.payloadMessages,
    ),
    metric("ticks_total", "counter", "Gossip ticks.", tally.ticks),
    metric("restarts_total", "counter", "Robots that were started again.", tally.restarts),
    metric("invariant_violations_total", "counter", "Broken invariants.", tally.violations),
    metric("quarantined_messages_total", "counter", "Refused messages.", tally.quarantined),
  ].join("");
}

function metric(name: string, type: "gauge" | "counter", help: string, value: number): string {
  const full = `hearsay_${name}`;
  return `# HELP ${full} ${help}\n# TYPE ${full} ${type}\n${full} ${value}\n`;
}
