/**
 * Reports the steps of a world to its observers: always to the trace hash, and to checkers and a
 * recorder if there are any. Observers never change a run.
 *
 * @module
 */
import type { Message } from "../../../robots/engine/message.ts";
import type { SecretSummary, SecretUpdate } from "../../../robots/secret/secret_replica.ts";
import type { ClaimResult, RobotView, Violation } from "../invariants/checker.ts";
import type { Watch } from "../invariants/watch.ts";
import { type MessageId, messageId } from "../../../robots/engine/ids.ts";
import type { Knows, Passed, Recorder, SimulationStep } from "./step.ts";
import type { Population } from "./population.ts";
import { TraceHash } from "./trace_hash.ts";
import type { WorldFaults } from "./world_faults.ts";

/** Codes of steps in the hash. */
const MARK = {
  began: 1,
  ended: 2,
  ticking: 3,
  sent: 4,
  lost: 5,
  received: 6,
  refused: 7,
  done: 8,
  claimed: 9,
  wrote: 10,
  forgot: 11,
  storeForgot: 12,
  healed: 13,
  queued: 14,
  altered: 15,
  rejected: 16,
  paused: 17,
  resumed: 18,
  tickLost: 19,
  operated: 20,
} as const;

type Untimed = SimulationStep extends infer S
  ? S extends SimulationStep
    ? Omit<S, "atMs">
    : never
  : never;

export interface SimulationObserverOptions<Summary, Update, View> {
  readonly population: Population<Summary, Update, View>;
  readonly faults: WorldFaults;
  readonly watch: Watch<View, Message<Summary, Update>> | undefined;
  readonly recorder: Recorder | undefined;
}

export class SimulationObserver<Summary = SecretSummary, Update = SecretUpdate, View = RobotView> {
  readonly #hash = new TraceHash();
  readonly #watch: Watch<View, Message<Summary, Update>> | undefined;
  readonly #views: readonly View[];
  readonly #population: Population<Summary, Update, View>;
  readonly #recorder: Recorder | undefined;
  #nowUs = 0;
  #violationsTold = 0;

  constructor(options: SimulationObserverOptions<Summary, Update, View>) {
    const { population, faults, watch, recorder } = options;
    this.#population = population;
    this.#watch = watch;
    this.#recorder = recorder;
    // Worlds with very many robots have no observers.
    const looked = watch !== undefined || recorder !== undefined ? population.size : 0;
    const clockMs = (robot: number): number => faults.clockMs(robot, this.#nowUs);
    this.#views = Array.from({ length: looked }, (_, robot) =>
      population.view(robot, () => clockMs(robot)),
    );
  }

  /** Whether there is an observer besides the hash. */
  get looks(): boolean {
    return this.#views.length > 0;
  }

  /** Whether there was a violation. */
  get failed(): boolean {
    return this.#watch !== undefined && this.#watch.failed;
  }

  get #nowMs(): number {
    return this.#nowUs / 1000;
  }

  /** Sets the true time. */
  at(nowUs: number): void {
    this.#nowUs = nowUs;
  }

  get traceHash(): string {
    return this.#hash.text;
  }

  get violations(): readonly Violation[] {
    return this.#watch?.violations ?? [];
  }

  began(robot: number, generation: number): void {
    this.#hash.add(MARK.began, robot ^ (generation << 20), this.#nowUs);
    this.#watch?.generationStarted(this.#views[robot]!, this.#nowMs);
    if (this.#recorder)
      this.#record({ kind: "life-began", robot, generation, ...this.#knows(robot) });
  }

  /** @param rule The rule that ended the life, if one did. */
  ended(robot: number, panicked: boolean, why: string, rule: number | undefined): void {
    this.#hash.add(MARK.ended, robot, this.#nowUs);
    this.#watch?.generationEnded(this.#views[robot]!, panicked, this.#nowMs);
    if (this.#recorder) {
      this.#record({ kind: "life-ended", robot, why, ...(rule !== undefined && { rule }) });
    }
  }

  ticking(robot: number): void {
    this.#hash.add(MARK.ticking, robot, this.#nowUs);
    this.#watch?.ticking(this.#views[robot]!, this.#nowMs);
    if (this.#recorder) this.#record({ kind: "ticked", robot });
  }

  ticked(robot: number): void {
    this.#watch?.ticked(this.#views[robot]!, this.#nowMs);
  }

  tickLost(robot: number): void {
    this.#hash.add(MARK.tickLost, robot, this.#nowUs);
    if (this.#recorder) this.#record({ kind: "tick-lost", robot });
  }

  sent(robot: number, peer: number, message: Message<Summary, Update>): void {
    this.#hash.add(MARK.sent ^ (message.lamport << 5), robot ^ (message.seq << 16), peer);
    this.#watch?.sent(this.#views[robot]!, peer, message, this.#nowMs);
    if (this.#recorder) this.#record({ kind: "sent", ...this.#passed(robot, peer, message) });
  }

  lost(robot: number, peer: number, message: Message<Summary, Update>, rule: number): void {
    this.#hash.add(MARK.lost, robot ^ (rule << 24), peer);
    if (this.#recorder) this.#record({ kind: "lost", rule, ...this.#passed(robot, peer, message) });
  }

  rejected(robot: number, peer: number, message: Message<Summary, Update>, rule: number): void {
    this.#hash.add(MARK.rejected, robot, peer);
    if (this.#recorder) {
      this.#record({ kind: "rejected", rule, ...this.#passed(robot, peer, message) });
    }
  }

  overflowed(robot: number, peer: number, id: MessageId): void {
    this.#hash.add(MARK.rejected, robot, peer);
    if (this.#recorder) this.#record({ kind: "overflowed", robot, peer, messageId: id });
  }

  altered(
    robot: number,
    peer: number,
    message: Message<Summary, Update>,
    rule: number,
    count: number,
  ): void {
    this.#hash.add(MARK.altered ^ (count << 8), robot ^ (rule << 24), peer);
    if (this.#recorder) {
      this.#record({ kind: "altered", rule, count, ...this.#passed(robot, peer, message) });
    }
  }

  queued(robot: number, backlog: number): void {
    this.#hash.add(MARK.queued, robot, backlog);
    this.#watch?.queued(robot, backlog, this.#nowMs);
  }

  receiving(robot: number, peer: number, message: Message<Summary, Update>): void {
    this.#hash.add(MARK.received ^ (message.seq << 5), robot, this.#nowUs);
    this.#watch?.receiving(this.#views[robot]!, message, this.#nowMs);
    if (this.#recorder) this.#record({ kind: "received", ...this.#passed(robot, peer, message) });
  }

  received(robot: number, message: Message<Summary, Update>): void {
    this.#watch?.received(this.#views[robot]!, message, this.#nowMs);
  }

  learned(robot: number): void {
    if (this.#recorder) this.#record({ kind: "learned", robot, ...this.#knows(robot) });
  }

  refused(robot: number, peer: number, id: MessageId, reason: string): void {
    this.#hash.add(MARK.refused, robot, this.#nowUs);
    this.#watch?.refused(this.#views[robot]!, this.#nowMs);
    if (this.#recorder) this.#record({ kind: "refused", robot, peer, messageId: id, reason });
  }

  operated(robot: number, operation: unknown, result: unknown): void {
    this.#hash.add(MARK.operated, robot, this.#nowUs);
    if (this.#recorder) this.#record({ kind: "operated", robot, operation, result });
  }

  converged(robot: number): void {
    if (this.#population.knows) this.#record({ kind: "converged", robot });
  }

  done(robot: number): void {
    this.#hash.add(MARK.done, robot, this.#nowUs);
    this.#watch?.done(this.#views[robot]!, this.#nowMs);
    if (this.#population.knows) this.#record({ kind: "done", robot });
  }

  claimed(robot: number, result: ClaimResult): void {
    this.#hash.add(MARK.claimed ^ (result.charCodeAt(0) << 8), robot, this.#nowUs);
    this.#watch?.claimed(this.#views[robot]!, result, this.#nowMs);
    if (this.#recorder) this.#record({ kind: "claimed", robot, result });
  }

  wrote(robot: number, bytes: Uint8Array): void {
    this.#hash.add(MARK.wrote ^ (bytes.length << 8), robot, this.#nowUs);
    this.#watch?.wrote(this.#views[robot]!, bytes, this.#nowMs);
    if (this.#recorder) this.#record({ kind: "wrote", robot, bytes: bytes.length });
  }

  forgot(robot: number): void {
    this.#hash.add(MARK.forgot, robot, this.#nowUs);
    this.#watch?.forgot(robot, this.#nowMs);
    if (this.#recorder) this.#record({ kind: "forgot-share", robot });
  }

  storeForgot(): void {
    this.#hash.add(MARK.storeForgot, 0, this.#nowUs);
    this.#watch?.storeForgot(this.#nowMs);
    if (this.#recorder) this.#record({ kind: "store-forgot" });
  }

  paused(robot: number, rule: number): void {
    this.#hash.add(MARK.paused, robot, this.#nowUs);
    if (this.#recorder) this.#record({ kind: "paused", robot, rule });
  }

  resumed(robot: number): void {
    this.#hash.add(MARK.resumed, robot, this.#nowUs);
    if (this.#recorder) this.#record({ kind: "resumed", robot });
  }

  healed(): void {
    this.#hash.add(MARK.healed, 0, this.#nowUs);
    this.#watch?.healed(this.#nowMs);
    if (this.#recorder) this.#record({ kind: "healed" });
  }

  /** @param living Whether a robot is running. */
  over(living: (robot: number) => boolean): void {
    // After a violation the end of a run is meaningless.
    if (!this.failed) {
      const alive = this.#views.filter((_, robot) => living(robot));
      this.#watch?.ended(alive, this.#nowMs);
    }
    this.#recordViolations();
  }

  #knows(robot: number): Knows {
    const knows = this.#population.knows?.(robot);
    return knows === undefined ? {} : { knows };
  }

  #passed(robot: number, peer: number, message: Message<Summary, Update>): Passed {
    return {
      robot,
      peer,
      messageId: messageId(message),
      ...this.#population.contentOf(message),
    };
  }

  #record(step: Untimed): void {
    this.#recorder?.({ ...step, atMs: this.#nowMs });
    this.#recordViolations();
  }

  /** Violations stand in the record where they were found. */
  #recordViolations(): void {
    if (this.#recorder === undefined) return;
    for (const { robot, checker, what } of this.violations.slice(this.#violationsTold)) {
      this.#violationsTold += 1;
      this.#recorder({ kind: "violated", robot, checker, what, atMs: this.#nowMs });
    }
  }
}
