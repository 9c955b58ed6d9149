/**
 * The part that claims the win. It chooses one robot of its process, so that thousands of robots that
 * finish together do not all claim the winner key. That robot's `ResultPublisher` sets the key with
 * SETNX and writes the file.
 *
 * @module
 */
import type { RobotId } from "../../../lib/ids.ts";
import { CompletionBarrier } from "../../redis/completion_barrier.ts";
import { ignoreUnusableKey } from "../../../redis/errors.ts";
import { readWinner } from "../../redis/winner_key.ts";
import type { GroupContext } from "../context.ts";
import type { GroupMembers } from "../group_members.ts";
import type { Part } from "../part.ts";
import { ResultPublisher, type ResultPublisherOptions } from "../publish_result.ts";
import type { RobotInstance } from "../robot_instance.ts";

type PublishingOptions = Pick<ResultPublisherOptions, "host" | "dir" | "onFailure">;

export class WinnerClaimant implements Part {
  readonly #context: GroupContext;
  readonly #members: Pick<GroupMembers, "progress">;
  readonly #options: PublishingOptions;
  readonly #barrier: CompletionBarrier;
  /** The robots that may claim, in the order in which they finished. */
  readonly #candidates = new Map<RobotId, RobotInstance>();
  #current: { readonly robot: RobotId; readonly publisher: ResultPublisher } | undefined;
  #waitsForAll: boolean;
  #closed = false;

  constructor(
    context: GroupContext,
    members: Pick<GroupMembers, "progress">,
    options: PublishingOptions,
  ) {
    this.#context = context;
    this.#members = members;
    this.#options = options;
    this.#barrier = new CompletionBarrier(context.store, context.run.config, context.crashes);
    this.#waitsForAll = context.run.config.waitForAll ?? false;
  }

  /** Adds a robot that has finished gossiping. The first survivor claims. */
  onDone(instance: RobotInstance): void {
    if (!instance.survives) return;
    this.#candidates.set(instance.id, instance);
    if (this.#current === undefined) this.#publishAs(instance);
  }

  /** Removes a killed robot. If it was the claimant, the next poll chooses another. */
  onKilled({ id }: RobotInstance): void {
    this.#candidates.delete(id);
    if (this.#current?.robot !== id) return;
    void this.#current.publisher.close();
    this.#current = undefined;
  }

  /** Checks the `--wait-for-all` barrier and reconsiders the claimant. */
  async poll(): Promise<void> {
    const { store, run } = this.#context;
    if (run.config.waitForAll) await this.#pollBarrier();
    const [first] = this.#candidates.values();
    if (this.#current === undefined && first !== undefined) this.#publishAs(first);
    if (this.#candidates.size < 2) return;
    // A robot that won in an earlier generation is the only one that can finish publishing.
    const claim = await readWinner(store.redis, store.keys).catch(ignoreUnusableKey);
    const winner = claim && this.#candidates.get(claim.claimant);
    if (winner !== undefined && winner.id !== this.#current?.robot) this.#publishAs(winner);
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.#current?.publisher.close();
  }

  async #pollBarrier(): Promise<void> {
    const { group, reporter, store, run, crashes } = this.#context;
    const complete = this.#members.progress().robotsComplete;
    // Send the events first, so that observers count every robot before any robot claims.
    if (this.#waitsForAll && complete === crashes.survivorsIn(group)) await reporter.send();
    await this.#barrier.report(group, complete);
    if (!this.#waitsForAll || complete === 0) return;
    // A protocol without a promise is counted until it stops, even if all robots have the secret.
    if (run.config.protocol.promisesConvergence && (await this.#barrier.poll()))
      this.#waitsForAll = false;
    // Once gossip has died out, the other robots will never be complete. A restart can revive it, so
    // that counts only when a robot is ready to claim.
    else if ((this.#context.runner ?? this.#context.agreement) && this.#candidates.size > 0)
      this.#waitsForAll = (await store.idle.verdict()) === null;
  }

  #publishAs(instance: RobotInstance): void {
    if (this.#waitsForAll || this.#closed) return;
    void this.#current?.publisher.close();
    const publisher = new ResultPublisher({
      ...instance.context,
      ...this.#options,
      read: () => instance.replica.read(),
      onDigestMismatch: (reason) => instance.rejectSecret(reason),
      faults: () => instance.faults,
    });
    this.#current = { robot: instance.id, publisher };
    publisher.start();
  }
}
