/**
 * The part that detects a die-out. It tells the coordinator when its process has nothing to do, so
 * that coordinator/progress/die_out.ts can end a run in which no robot will learn another word.
 *
 * @module
 */
import type { FaultPlan } from "../../../lib/faults/plan.ts";
import { numberOf } from "../../../lib/ids.ts";
import { ignoreUnusableKey } from "../../../redis/errors.ts";
import { hasEndlessKills, type IdleState, isIdleWhileDown } from "../../redis/idle_waves.ts";
import { readWinner } from "../../redis/winner_key.ts";
import type { GroupContext } from "../context.ts";
import type { GroupMembers } from "../group_members.ts";
import type { GroupNetwork } from "../group_network.ts";
import type { Part } from "../part.ts";

export class IdleReporter implements Part {
  readonly #context: GroupContext;
  readonly #members: GroupMembers;
  readonly #network: GroupNetwork;

  constructor(context: GroupContext, members: GroupMembers, network: GroupNetwork) {
    this.#context = context;
    this.#members = members;
    this.#network = network;
  }

  /** Answers the coordinator's current wave, if the process has anything to say. */
  async poll(plan: FaultPlan): Promise<void> {
    const { store, group, generation, run, crashes } = this.#context;
    const members = this.#members;
    const skipsDown = isIdleWhileDown(run.config, plan);
    // On a split graph, a protocol may never be idle, so its run can end once each component agrees.
    const endsOnAgreement = this.#context.agreement !== undefined && crashes.survivorsIn(group) > 0;
    if (!endsOnAgreement && !members.isIdle(skipsDown)) return;

    // The answer must describe the process as it was after the wave began, so read the wave first.
    const [wave, claim] = await Promise.all([
      store.idle.current(),
      readWinner(store.redis, store.keys).catch(ignoreUnusableKey),
    ]);
    const activity = this.#countActivity(skipsDown);
    const { robotsComplete, knownSum } = members.progress();
    const canWin = claim ? members.isComplete(claim.claimant) : robotsComplete > 0;
    const agreement = this.#agreement(hasEndlessKills(run.config, plan));
    const isDrained = members.isIdle(skipsDown) && (await this.#network.isDrained());
    // A message that was read during the check may already have left the inbox.
    const isIdle = isDrained && activity === this.#countActivity(skipsDown);

    const canAnswer = endsOnAgreement
      ? agreement !== undefined || (isIdle && !run.config.protocol.promisesConvergence)
      : isIdle;
    if (!canAnswer) return;
    const state = { isIdle, agreement, generation, activity, robotsComplete, knownSum, canWin };
    await store.idle.answer(group, wave, state);
  }

  /** Counts the messages sent and read, and the starts of robots unless kills never end. */
  #countActivity(skipsDown: boolean): number {
    return this.#network.activity + (skipsDown ? 0 : this.#members.starts);
  }

  /**
   * Summarizes the words of the survivors, if crashes have split the graph and none of them is down.
   *
   * @param hasChurn Whether kills never end. A killed robot then counts with all the words it has had,
   *   unless some may have come from another component before it was cut off.
   */
  #agreement(hasChurn: boolean): IdleState["agreement"] {
    const { agreement, crashes } = this.#context;
    if (agreement === undefined || this.#members.hasCrashesAhead) return undefined;
    const countsLostWords = hasChurn && crashes.lastMs === 0;
    let checksum = 0;
    for (const { id, survives, isUp, replica } of this.#members.robots) {
      if (!survives) continue;
      const everKnown = countsLostWords ? this.#members.everKnown(id) : undefined;
      if (!everKnown && !isUp) return undefined;
      checksum ^= agreement.of(numberOf(id) - 1, everKnown ?? replica.known);
    }
    return { components: agreement.components, checksum };
  }
}
