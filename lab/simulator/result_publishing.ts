/**
 * Simulates how robots compete for the winner key and write the output file. Uses the production
 * state machine in robots/secret/winner_protocol.ts.
 *
 * @module
 */
import {
  type Claim,
  type ClaimOutcome,
  resolveClaim,
} from "../../robots/secret/winner_protocol.ts";
import { equalBytes } from "../../lib/bytes.ts";
import { CLAIM_UNAFFECTED, type ClaimFaults } from "../../lib/faults/store_faults.ts";
import { EVENT } from "./events.ts";
import type { Population } from "./population.ts";
import type { TimingWheel } from "./timing_wheel.ts";
import type { StepDispatcher } from "./step_dispatcher.ts";
import type { ScenarioFaults } from "../../lib/simulation/scenario_faults.ts";
import { concatWords } from "../../robots/secret/split.ts";

/** One-way network latency between a robot and the simulated store. */
const STORE_LATENCY_US = 500;
const WRITE_US = 5_000;

/**
 * Delay before retrying a failed attempt to publish the result. Matches the value in
 * robots/process/publish_result.ts.
 */
const RETRY_US = 200_000;

/** Number of attempt IDs reserved per generation, so that a restarted robot never reuses an ID. */
const ATTEMPTS_PER_GENERATION = 1 << 20;

/**
 * A robot's progress in claiming the winner key and writing the output file. Discarded when the
 * robot crashes.
 */
interface Attempt {
  readonly generation: number;
  step: "claim" | "write" | "announce" | "rest";
  readonly claim: Claim;
  tries: number;
  /** Faults injected into the current request for the winner key. */
  claimFaults: ClaimFaults;
  /**
   * The store's in-flight reply, or `undefined` if the reply was dropped or the store was
   * unavailable.
   */
  reply: ClaimOutcome | undefined;
}

export interface ResultPublishingOptions {
  readonly population: Population;
  readonly wheel: TimingWheel;
  readonly faults: ScenarioFaults;
  readonly steps: StepDispatcher;
  /** Crashes a robot. */
  readonly crash: (robot: number, reason: string) => void;
  /** Called if a robot's result differs from the secret. Must stop the robot. */
  readonly onMismatch: (robot: number) => void;
}

export class ResultPublishing {
  readonly #options: ResultPublishingOptions;
  readonly #secret: Uint8Array;
  readonly #attempts = new Map<number, Attempt>();
  #storedClaim: Claim | undefined;
  #winner: string | undefined;
  #finishedCount = 0;

  constructor(options: ResultPublishingOptions) {
    this.#options = options;
    this.#secret = concatWords(options.population.words);
  }

  /** The first robot that has written the file and announced the result. */
  get winner(): string | undefined {
    return this.#winner;
  }

  get finishedCount(): number {
    return this.#finishedCount;
  }

  /**
   * Deletes the winner key. Nothing restores it, so another robot may win as well.
   *
   * @returns Whether the key existed.
   */
  forget(): boolean {
    if (this.#storedClaim === undefined) return false;
    this.#storedClaim = undefined;
    this.#options.steps.storeForgot();
    return true;
  }

  /** Discards the publishing state of a crashed robot. */
  ended(robot: number): void {
    if (this.#attempts.get(robot)?.step === "rest") this.#finishedCount -= 1;
    this.#attempts.delete(robot);
  }

  /**
   * Performs the next step of a robot's attempt to publish the result. `kind` is the
   * {@linkcode EVENT} that triggered the step.
   */
  perform(kind: number, robot: number, generation: number, nowUs: number): void {
    const attempt = this.#attempts.get(robot);
    if (attempt === undefined) {
      if (kind === EVENT.publish) this.#begin(robot, nowUs);
      return;
    }
    if (attempt.generation !== generation) return;
    if (kind === EVENT.claim) this.#claim(robot, attempt, nowUs);
    else if (kind === EVENT.claimReply) this.#receiveReply(robot, attempt, nowUs);
    else if (kind === EVENT.written) this.#written(robot, attempt, nowUs);
    else this.#next(robot, nowUs);
  }

  #begin(robot: number, nowUs: number): void {
    const { population, steps, onMismatch } = this.#options;
    // Only a bug can change a word, so a run without checkers saves the time to assemble the secret.
    if (steps.hasListeners && !equalBytes(population.replica(robot).read(), this.#secret)) {
      onMismatch(robot);
      return;
    }
    const generation = population.generation(robot);
    const claim = { claimant: population.ids[robot]!, generation, digest: "" };
    this.#attempts.set(robot, {
      generation,
      step: "claim",
      claim,
      tries: 0,
      claimFaults: CLAIM_UNAFFECTED,
      reply: undefined,
    });
    this.#next(robot, nowUs);
  }

  #next(robot: number, nowUs: number): void {
    const attempt = this.#attempts.get(robot)!;
    const { wheel, crash, faults } = this.#options;
    switch (attempt.step) {
      case "claim":
        this.#sendClaim(robot, attempt, nowUs);
        return;
      case "write":
        if (!faults.healed && faults.lifecycle.crashesAtWrite(robot, nowUs / 1000)) {
          crash(robot, "killed while writing the file");
          return;
        }
        wheel.schedule(nowUs + WRITE_US, EVENT.written, robot, attempt.generation);
        return;
      case "announce":
        if (faults.isStoreDown(robot, nowUs)) {
          wheel.schedule(nowUs + RETRY_US, EVENT.publish, robot, attempt.generation);
          return;
        }
        attempt.step = "rest";
        this.#winner ??= attempt.claim.claimant;
        this.#finishedCount += 1;
        return;
      case "rest":
        this.#finishedCount += 1;
        return;
      default:
        attempt.step satisfies never;
    }
  }

  #sendClaim(robot: number, attempt: Attempt, nowUs: number): void {
    const { wheel, faults } = this.#options;
    const { generation } = attempt;
    attempt.tries += 1;
    const number = generation * ATTEMPTS_PER_GENERATION + attempt.tries;
    attempt.claimFaults = faults.healed
      ? CLAIM_UNAFFECTED
      : faults.store.claim(robot, number, nowUs / 1000);
    wheel.schedule(nowUs + STORE_LATENCY_US, EVENT.claim, robot, generation);
  }

  /**
   * Simulates Redis handling a claim on the winner key: SETNX, then a read if the key already
   * exists.
   */
  #claim(robot: number, attempt: Attempt, nowUs: number): void {
    const { wheel, faults, crash } = this.#options;
    attempt.reply = undefined;
    if (!faults.isStoreDown(robot, nowUs)) {
      if (this.#storedClaim === undefined) {
        this.#storedClaim = attempt.claim;
        attempt.reply = "won";
      } else {
        attempt.reply = resolveClaim(this.#storedClaim, attempt.claim);
      }
      if (!faults.healed && faults.lifecycle.crashesAtClaim(robot, nowUs / 1000)) {
        crash(robot, "killed before receiving the claim result");
        return;
      }
      if (attempt.claimFaults.replyLost) attempt.reply = undefined;
    }
    const delayUs = Math.round(attempt.claimFaults.delayMs * 1000);
    wheel.schedule(nowUs + STORE_LATENCY_US + delayUs, EVENT.claimReply, robot, attempt.generation);
  }

  #receiveReply(robot: number, attempt: Attempt, nowUs: number): void {
    const { wheel, steps } = this.#options;
    if (attempt.reply === undefined) {
      wheel.schedule(nowUs + RETRY_US, EVENT.publish, robot, attempt.generation);
      return;
    }
    attempt.step = attempt.reply === "lost" ? "rest" : "write";
    steps.claimed(robot, attempt.reply);
    this.#next(robot, nowUs);
  }

  #written(robot: number, attempt: Attempt, nowUs: number): void {
    const { wheel, faults, steps } = this.#options;
    attempt.tries += 1;
    const number = attempt.generation * ATTEMPTS_PER_GENERATION + attempt.tries;
    if (!faults.healed && faults.store.failsToWrite(robot, number, nowUs / 1000)) {
      wheel.schedule(nowUs + RETRY_US, EVENT.publish, robot, attempt.generation);
      return;
    }
    steps.wrote(robot, this.#secret);
    attempt.step = "announce";
    this.#next(robot, nowUs);
  }
}
