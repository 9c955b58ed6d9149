/**
 * The part that measures the words of a run without a winner. It records the time of each delivery,
 * and whether gossip was still under way at the end.
 *
 * @module
 */
import type { FaultPlan } from "../../../lib/faults/plan.ts";
import { encodeReceipt } from "../../../lib/gossip/deliveries.ts";
import { numberOf } from "../../../lib/ids.ts";
import { hasEndlessKills } from "../../redis/idle_waves.ts";
import type { Word } from "../../secret/secret_replica.ts";
import { type GroupContext, recordGossipUnderWay } from "../context.ts";
import type { GroupMembers } from "../group_members.ts";
import type { Part } from "../part.ts";
import type { RobotInstance } from "../robot_instance.ts";

export class DeliveryReporter implements Part {
  readonly #context: GroupContext;
  readonly #members: GroupMembers;
  #hasEndlessKills = false;

  constructor(context: GroupContext, members: GroupMembers) {
    this.#context = context;
    this.#members = members;
  }

  onDelivered({ id, survives }: RobotInstance, words: readonly Word[], atMs: number): void {
    if (!survives) return;
    for (const { index } of words)
      this.#context.reporter.receipts.push(...encodeReceipt(numberOf(id) - 1, index, atMs));
  }

  async poll(plan: FaultPlan): Promise<void> {
    this.#hasEndlessKills = hasEndlessKills(this.#context.run.config, plan);
  }

  close(): void {
    const canRevive = this.#hasEndlessKills && this.#context.runner?.gossipsOnRestart;
    if (!this.#members.wasIdle || canRevive) recordGossipUnderWay(this.#context);
  }
}
