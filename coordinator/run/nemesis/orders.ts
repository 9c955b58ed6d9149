/**
 * What people do to a run from its page. It goes the way that `hearsay faults` and `hearsay kill` use.
 *
 * @module
 */
import { z } from "zod";
import { DELAY_MS_MAX } from "../../../robots/faults/plan.ts";
import { withNetwork } from "../../../robots/faults/network_rules.ts";
import { UserError } from "../../../robots/platform/user_error.ts";
import { inOrder } from "../host/robot_order.ts";
import { sendControl } from "../host/control.ts";
import type { RunStore } from "../../../robots/redis/run_store.ts";
import { changeFaults, checkRobots, healed } from "./change_faults.ts";

/** A robot that nobody revives comes back by itself. */
const DOWN_MS = 30_000;

const rate = z.number().min(0).max(1);

const orderShape = z.discriminatedUnion("kind", [
  /** `cut`: two halves that cannot hear each other. */
  z.strictObject({ kind: z.enum(["cut", "heal"]) }),
  z.strictObject({ kind: z.enum(["kill", "revive"]), robot: z.string() }),
  z.strictObject({
    kind: z.literal("network"),
    loss: rate,
    duplicate: rate,
    delayMs: z.int().min(0).max(DELAY_MS_MAX),
  }),
]);

export type Order = z.infer<typeof orderShape>;

/** @throws UserError when it is no order, or none for this run. */
export async function obey(store: RunStore, given: unknown): Promise<void> {
  const { success, data: order } = orderShape.safeParse(given);
  if (!success) throw new UserError("cannot do this: it must be an order such as a page sends");
  if (order.kind === "kill" || order.kind === "revive") {
    const [robot] = await checkRobots(store, [order.robot], `cannot ${order.kind} ${order.robot}`);
    const command =
      order.kind === "kill"
        ? ({ command: "kill", forMs: DOWN_MS } as const)
        : ({ command: "resume" } as const);
    return sendControl(store.redis, store.keys, { ...command, robot: robot! });
  }
  const places = inOrder(await store.places());
  await changeFaults(store, (plan) => {
    if (order.kind === "heal") return healed(plan);
    if (order.kind === "network") return withNetwork(plan, order);
    const half = places.slice(0, places.length >> 1);
    return { ...plan, rules: [...plan.rules, { kind: "partition", groups: [half] }] };
  });
}
