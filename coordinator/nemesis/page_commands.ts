/**
 * Executes commands from a run's web page, using the same mechanisms as `hearsay faults` and
 * `hearsay kill`.
 *
 * @module
 */
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { DELAY_MS_MAX, type FaultPlan, isPartitionRule, type Rule } from "../../lib/faults/plan.ts";
import { withNetworkFault } from "../../lib/faults/network_rules.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { sortRobots } from "../host/robot_order.ts";
import { sendControl } from "../host/control.ts";
import type { RunStore } from "../../robots/redis/run_store.ts";
import { changeFaults, checkRobotOrGroup } from "./change_faults.ts";
import { rangeName } from "../../lib/robot_list.ts";
import { groupSize } from "../../robots/redis/robot_groups.ts";

/** Automatic restart delay for a robot killed from the web page. */
export const DOWN_MS = 30_000;

const commandSchema = z.discriminatedUnion("kind", [
  /** `cut` partitions the robots into two halves. */
  z.strictObject({ kind: z.enum(["cut", "heal"]) }),
  z.strictObject({ kind: z.literal("start") }),
  z.strictObject({ kind: z.enum(["kill", "revive"]), robot: z.string() }),
  z.strictObject({ kind: z.enum(["loss", "duplicate"]), value: z.number().min(0).max(1) }),
  z.strictObject({ kind: z.literal("delayMs"), value: z.int().min(0).max(DELAY_MS_MAX) }),
]);

/**
 * Validates and executes a command.
 *
 * @throws UserError if it is malformed or does not apply to this run.
 */
export async function executePageCommand(store: RunStore, input: unknown): Promise<void> {
  const { success, data: request } = commandSchema.safeParse(input);
  if (!success) throw new UserError("invalid control command");
  if (request.kind === "start") {
    // Unpausing restarts the timeout, which must not move in a run that was never paused.
    if ((await store.describe())?.isPaused) await store.unpause();
    return;
  }
  if (request.kind === "kill" || request.kind === "revive") {
    const robot = await checkRobotOrGroup(
      store,
      request.robot,
      `cannot ${request.kind} ${request.robot}`,
    );
    const control =
      request.kind === "kill"
        ? ({ command: "kill", forMs: DOWN_MS } as const)
        : ({ command: "resume" } as const);
    return sendControl(store, { ...control, robot });
  }
  const slots = sortRobots(await store.roster.slots());
  await changeFaults(store, (plan) => {
    if (request.kind === "heal") return withoutBegunPartitions(plan, store.sinceStartMs);
    if ("value" in request) return withNetworkFault(plan, request.kind, request.value);
    return withPartition(plan, firstHalf(slots));
  });
}

/** Heals what the page shows as a partition. One that the plan has scheduled for later remains. */
function withoutBegunPartitions(plan: FaultPlan, sinceStartMs: number): FaultPlan {
  const isLater = ({ afterMs = 0 }: Rule): boolean => afterMs > Math.max(0, sinceStartMs);
  return { ...plan, rules: plan.rules.filter((rule) => !isPartitionRule(rule) || isLater(rule)) };
}

/** Returns half of the circles on the page or, if one group has all robots, half of that group. */
function firstHalf(slots: readonly string[]): readonly string[] {
  const half = slots.length === 1 ? groupSize(slots[0]!) >> 1 : 0;
  return half > 0 ? [rangeName(1, half)] : slots.slice(0, slots.length >> 1);
}

/** Separates `side` from the other robots. Idempotent, because several viewers may request it. */
function withPartition(plan: FaultPlan, side: readonly string[]): FaultPlan {
  const partition: Rule = { kind: "partition", groups: [side] };
  const exists = plan.rules.some((rule) => isDeepStrictEqual(rule, partition));
  return exists ? plan : { ...plan, rules: [...plan.rules, partition] };
}
