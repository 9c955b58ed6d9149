/**
 * Generators for the things that happen to a deployed cluster, from restarts to disk corruption.
 *
 * @module
 */
import type { DeploymentBuilder } from "./deployment_builder.ts";

/** A generator that adds the steps of one incident, beginning at `atMs`. */
type Incident = (plan: DeploymentBuilder, atMs: number) => void;

/** All incidents. Restarts and outages appear twice, because they expose the most bugs. */
export const INCIDENTS: readonly Incident[] = [
  restart,
  restart,
  outage,
  outage,
  rollingReplacement,
  scaleIn,
  permanentLoss,
  restoreBackup,
  cloneDirectory,
  (plan, atMs) => freeze(plan, atMs, "pause"),
  (plan, atMs) => freeze(plan, atMs, "suspend"),
  pausedStart,
  flappingLink,
  brokenLink,
  clockJump,
  fullDisk,
  bitFlip,
  smallPath,
];

/** Longest downtime or pause, well beyond the failure detector's timeouts. */
const DOWNTIME_MS_MAX = 40_000;

/** Time allowed for an orderly shutdown before the node's next step. */
const SHUTDOWN_MS = 1000;

/** Maximum number of nodes replaced in one incident, which bounds the cost of a seed. */
const REPLACEMENTS_MAX = 6;

/** Largest clock error: a wrong year. */
const SKEW_MS_MAX = 365 * 24 * 3_600_000;

const EXIT_KINDS = ["stop", "stop", "kill", "power-cut"] as const;

/** Sets the wall clock of a member to a wrong time, and may correct it later. */
export function clockJump(plan: DeploymentBuilder, atMs: number): void {
  const { random } = plan;
  const node = random.pick(plan.members);
  const skewMs = random.signed(random.logUniform(100, SKEW_MS_MAX));
  plan.add(atMs, node, { kind: "set-clock", skewMs });
  if (random.chance(0.5)) plan.add(atMs + downtimeMs(plan), node, { kind: "set-clock", skewMs: 0 });
}

/**
 * Restarts one node with each half of the others in turn, for the entire fault phase. Each half
 * looks like the whole cluster, which exposes any garbage collection that trusts the member list.
 */
export function alternateHalves(plan: DeploymentBuilder): void {
  const { random, members } = plan;
  // Without a directory, the node's generations cannot learn of each other.
  const pivot = members.find((node) => !plan.hasDir(node)) ?? random.pick(members);
  const others = members.filter((node) => node !== pivot);
  const turns = random.chance(0.5) ? [0, 1] : [0, 1, 1];
  let running = members;
  for (const [turn, half] of turns.entries()) {
    const atMs = Math.floor((random.phaseMs * (turn + 1)) / (turns.length + 1));
    const downAtMs = Math.max(...running.map((node) => takeDown(plan, atMs, node)));
    running = [pivot, ...others.filter((_, position) => position % 2 === half)];
    for (const node of running) plan.add(downAtMs + 1, node, { kind: "start" });
  }
}

function restart(plan: DeploymentBuilder, atMs: number): void {
  const node = plan.random.pick(plan.members);
  plan.add(takeDown(plan, atMs, node) + downtimeMs(plan), node, { kind: "start" });
}

/** Takes all members down, at once or one by one, and restarts them in any order. */
function outage(plan: DeploymentBuilder, atMs: number): void {
  const { random, members } = plan;
  const kind = random.pick([...EXIT_KINDS, undefined]);
  const spreadMs = random.pick([0, 500, 5000]);
  const downAtMs = members.map((node) =>
    takeDown(plan, atMs + random.integer(0, spreadMs), node, kind),
  );
  for (const node of members)
    plan.add(Math.max(...downAtMs) + downtimeMs(plan), node, { kind: "start" });
}

/** Replaces members one at a time with nodes that have new names, addresses and disks. */
function rollingReplacement(plan: DeploymentBuilder, atMs: number): void {
  const { random } = plan;
  const overlapMs = random.integer(200, 4000);
  let nextMs = atMs;
  for (const old of plan.members.slice(0, random.integer(1, REPLACEMENTS_MAX))) {
    if (nextMs >= random.phaseMs) return;
    plan.add(nextMs, plan.addNodes(1)[0]!, { kind: "start" });
    nextMs = takeDown(plan, nextMs + overlapMs, old);
    plan.add(nextMs, old, { kind: "retire" });
  }
}

/** Shuts down several members at once and for good, sometimes while new nodes start. */
function scaleIn(plan: DeploymentBuilder, atMs: number): void {
  const { random, members } = plan;
  const spreadMs = random.pick([0, 20, 500]);
  const soonMs = (): number => atMs + random.integer(0, spreadMs);
  const leaving = random.sample(random.integer(members.length >> 1, members.length - 1), members);
  for (const node of plan.addNodes(random.pick([0, 1, 2])))
    plan.add(soonMs(), node, { kind: "start" });
  for (const node of leaving)
    plan.add(takeDown(plan, soonMs(), node, "stop"), node, { kind: "retire" });
}

function permanentLoss(plan: DeploymentBuilder, atMs: number): void {
  if (plan.members.length < 2) return;
  const node = plan.random.pick(plan.members);
  plan.add(takeDown(plan, atMs, node), node, { kind: "retire" });
}

/** Rolls a member's directory back to an earlier copy. */
function restoreBackup(plan: DeploymentBuilder, atMs: number): void {
  const node = plan.pickPersistent();
  if (node === undefined) return;
  plan.add(plan.random.integer(0, atMs), node, { kind: "back-up" });
  const downAtMs = takeDown(plan, atMs, node);
  plan.add(downAtMs, node, { kind: "restore", from: node });
  plan.add(downAtMs + downtimeMs(plan), node, { kind: "start" });
}

/** Starts a new node from a copy of a member's directory. */
function cloneDirectory(plan: DeploymentBuilder, atMs: number): void {
  const from = plan.pickPersistent();
  if (from === undefined) return;
  const clone = plan.addNodes(1, 1)[0]!;
  plan.add(plan.random.integer(0, atMs), from, { kind: "back-up" });
  plan.add(atMs, clone, { kind: "restore", from });
  plan.add(atMs, clone, { kind: "start" });
}

function freeze(plan: DeploymentBuilder, atMs: number, kind: "pause" | "suspend"): void {
  const node = plan.random.pick(plan.members);
  operateBefore(plan, atMs, node);
  plan.add(atMs, node, { kind });
  plan.add(atMs + downtimeMs(plan), node, { kind: "resume" });
}

/** Restarts a member and pauses it at once, as a program does that loads its code after `open()`. */
function pausedStart(plan: DeploymentBuilder, atMs: number): void {
  const { random } = plan;
  const node = random.pick(plan.members);
  const startAtMs = takeDown(plan, atMs, node) + downtimeMs(plan);
  plan.add(startAtMs, node, { kind: "start" });
  plan.add(startAtMs + Math.round(random.logUniform(1, 50)), node, { kind: "pause" });
  plan.add(startAtMs + random.integer(3000, 12_000), node, { kind: "resume" });
}

/** Breaks the link between two members, in one or both directions. */
function brokenLink(plan: DeploymentBuilder, atMs: number): void {
  if (plan.members.length < 2) return;
  const { random } = plan;
  const ends = random.sample(2, plan.members);
  const endMs = atMs + random.integer(1000, DOWNTIME_MS_MAX);
  for (const node of random.sample(random.integer(1, 2), ends)) {
    const to = ends.find((end) => end !== node)!;
    plan.add(atMs, node, { kind: "break-link", to });
    operateBefore(plan, endMs, node);
    plan.add(endMs, node, { kind: "repair-link", to });
  }
}

function flappingLink(plan: DeploymentBuilder, atMs: number): void {
  const { random } = plan;
  const node = random.pick(plan.members);
  const downMs = downtimeMs(plan);
  const upMs = downtimeMs(plan);
  for (let cycle = random.integer(1, 8); cycle >= 0; cycle--) {
    const downAtMs = atMs + cycle * (downMs + upMs);
    operateBefore(plan, downAtMs, node);
    plan.add(downAtMs, node, { kind: "link-down" });
    plan.add(downAtMs + downMs, node, { kind: "link-up" });
  }
}

function fullDisk(plan: DeploymentBuilder, atMs: number): void {
  const node = plan.pickPersistent();
  if (node === undefined) return;
  const endMs = atMs + downtimeMs(plan);
  plan.add(atMs, node, { kind: "fill-disk" });
  operateBefore(plan, endMs, node);
  plan.add(endMs, node, { kind: "free-disk" });
}

function bitFlip(plan: DeploymentBuilder, atMs: number): void {
  const node = plan.pickPersistent();
  if (node === undefined) return;
  const downAtMs = takeDown(plan, atMs, node);
  plan.add(downAtMs, node, { kind: "flip-bit" });
  plan.add(downAtMs + downtimeMs(plan), node, { kind: "start" });
}

/** Drops the large datagrams that a member sends, for a while or for the rest of the run. */
function smallPath(plan: DeploymentBuilder, atMs: number): void {
  const { random } = plan;
  const node = random.pick(plan.members);
  operateBefore(plan, atMs, node);
  plan.add(atMs, node, { kind: "set-mtu", bytes: random.pick([512, 548, 1000, 1130]) });
  if (random.chance(0.5)) plan.add(atMs + downtimeMs(plan), node, { kind: "set-mtu", bytes: 1500 });
}

/** Ends a node's process and returns the time by which it should be down. */
function takeDown(
  plan: DeploymentBuilder,
  atMs: number,
  node: number,
  kind = plan.random.pick(EXIT_KINDS),
): number {
  operateBefore(plan, atMs, node);
  plan.add(atMs, node, { kind });
  return kind === "stop" ? atMs + SHUTDOWN_MS : atMs;
}

/** Adds operations just before a fault, so that it interrupts their replication or persistence. */
function operateBefore(plan: DeploymentBuilder, atMs: number, node: number): void {
  for (let left = plan.random.integer(0, 3); left > 0; left--)
    plan.add(atMs - Math.round(plan.random.logUniform(1, 500)), node, { kind: "operate" });
}

/** Draws a duration that is usually too short for peers to notice, and sometimes very long. */
function downtimeMs({ random }: DeploymentBuilder): number {
  return Math.round(
    random.chance(0.6) ? random.logUniform(1, 3000) : random.logUniform(3000, DOWNTIME_MS_MAX),
  );
}
