/**
 * Simulates how robots compete for the winner key and write the output file. Uses the production
 * state machine in robots/secret/winner_protocol.ts.
 *
 * @module
 */
import {
  type Claim,
  type ClaimOutcome,
  resolveRejectedClaim,
  PublishingSteps,
} from "../../../../robots/secret/winner_protocol.ts";
import { equalBytes } from "../../../../lib/bytes.ts";
import { CLAIM_UNAFFECTED, type ClaimFaults } from "../../../../lib/faults/store_faults.ts";
import { EVENT } from "../events.ts";
import type { SecretPopulation } from "./population.ts";
import type { TimingWheel } from "../timing_wheel.ts";
import type { SimulationObserver } from "../observer.ts";
import type { ScenarioFaults } from "../../faults/scenario_faults.ts";

/** One-way network latency between a robot and the simulated store. */
const STORE_LATENCY_US = 500;
const WRITE_US = 5_000;

/**
 * Delay before retrying a failed attempt to publish the result. Matches the value in
 * robots/process/publish_result.ts.
 */
const RETRY_US = 200_000;

/**
 * How long a robot takes to notice that the store has lost its data. Matches the value in
 * robots/process/robot_group.ts.
 */
const HEARTBEAT_US = 250_000;

/** Number of attempt IDs reserved per generation, so that a restarted robot never reuses an ID. */
const ATTEMPTS_PER_GENERATION = 1 << 20;

/**
 * A robot's progress in claiming the winner key and writing the output file. Discarded when the
 * robot crashes.
 */
interface Attempt {
  readonly generation: number;
  readonly steps: PublishingSteps;
  readonly claim: Claim;
  readonly bytes: Uint8Array;
  tries: number;
  claimPending: boolean;
  /** Faults injected into the current request for the winner key. */
  claimFaults: ClaimFaults;
  /**
   * The store's in-flight reply, or `undefined` if the reply was dropped or the store was
   * unavailable.
   */
  reply: ClaimOutcome | undefined;
}

export interface ResultPublishingOptions {
  readonly population: SecretPopulation;
  readonly wheel: TimingWheel;
  readonly faults: ScenarioFaults;
  readonly observer: Pick<SimulationObserver, "storeForgot" | "claimed" | "wrote">;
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
  #announced = false;

  constructor(options: ResultPublishingOptions) {
    this.#options = options;
    this.#secret = concatWords(options.population.words);
  }

  /** Whether a winner has written the file and announced the result. */
  get announced(): boolean {
    return this.#announced;
  }

  /**
   * Deletes the winner key. The robot that held it will try to set it again.
   *
   * @returns Whether the key existed.
   */
  forget(nowUs: number): boolean {
    if (this.#storedClaim === undefined) return false;
    this.#storedClaim = undefined;
    this.#options.observer.storeForgot();
    for (const [robot, { generation, steps }] of this.#attempts) {
      if (steps.holds)
        this.#options.wheel.schedule(nowUs + HEARTBEAT_US, EVENT.reassert, robot, generation);
    }
    return true;
  }

  /** Discards the publishing state of a crashed robot. */
  ended(robot: number): void {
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
    else if (kind === EVENT.reassert) this.#reassert(robot, attempt, nowUs);
    else this.#next(robot, nowUs);
  }

  #begin(robot: number, nowUs: number): void {
    const { population, onMismatch } = this.#options;
    const bytes = population.replica(robot).read();
    if (!equalBytes(bytes, this.#secret)) {
      onMismatch(robot);
      return;
    }
    const generation = population.generations[robot]!;
    const claim = { claimant: population.ids[robot]!, generation, digest: "" };
    const steps = new PublishingSteps();
    this.#attempts.set(robot, {
      generation,
      steps,
      claim,
      bytes,
      tries: 0,
      claimPending: false,
      claimFaults: CLAIM_UNAFFECTED,
      reply: undefined,
    });
    this.#next(robot, nowUs);
  }

  #next(robot: number, nowUs: number): void {
    const attempt = this.#attempts.get(robot)!;
    const { wheel, crash, faults } = this.#options;
    switch (attempt.steps.step) {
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
        attempt.steps.announced();
        this.#announced = true;
        return;
      case "rest":
        return;
      default:
        attempt.steps.step satisfies never;
    }
  }

  /** Tries to set the winner key again, after any pending request has completed. */
  #reassert(robot: number, attempt: Attempt, nowUs: number): void {
    if (!attempt.steps.holds) return;
    if (!attempt.claimPending) this.#sendClaim(robot, attempt, nowUs);
    else this.#options.wheel.schedule(nowUs + RETRY_US, EVENT.reassert, robot, attempt.generation);
  }

  #sendClaim(robot: number, attempt: Attempt, nowUs: number): void {
    const { wheel, faults } = this.#options;
    const { generation } = attempt;
    attempt.tries += 1;
    attempt.claimPending = true;
    const number = generation * ATTEMPTS_PER_GENERATION + attempt.tries;
    attempt.claimFaults = faults.healed
      ? CLAIM_UNAFFECTED
      : faults.store.claim(robot, number, nowUs / 1000);
    wheel.schedule(nowUs + STORE_LATENCY_US, EVENT.claim, robot, generation);
  }

  /**
   * Simulates Redis handling a claim on the winner key: SET NX, then a read if the key already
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
        attempt.reply = resolveRejectedClaim(this.#storedClaim, attempt.claim);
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
    const { wheel, observer } = this.#options;
    attempt.claimPending = false;
    if (attempt.reply === undefined) {
      const retryEvent = attempt.steps.step === "claim" ? EVENT.publish : EVENT.reassert;
      wheel.schedule(nowUs + RETRY_US, retryEvent, robot, attempt.generation);
      return;
    }
    const before = attempt.steps.step;
    attempt.steps.claimed(attempt.reply);
    observer.claimed(robot, attempt.reply);
    // If the robot is still writing the output file, the next step runs when the write finishes.
    if (before !== "write") this.#next(robot, nowUs);
  }

  #written(robot: number, attempt: Attempt, nowUs: number): void {
    const { wheel, faults, observer } = this.#options;
    attempt.tries += 1;
    const number = attempt.generation * ATTEMPTS_PER_GENERATION + attempt.tries;
    if (!faults.healed && faults.store.failsToWrite(robot, number, nowUs / 1000)) {
      wheel.schedule(nowUs + RETRY_US, EVENT.publish, robot, attempt.generation);
      return;
    }
    // Check that the robot still holds the winner key, as a real robot does before renaming the
    // output file into place.
    if (attempt.steps.holds) observer.wrote(robot, attempt.bytes);
    attempt.steps.wrote();
    this.#next(robot, nowUs);
  }
}

function concatWords(words: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(words.reduce((sum, { length }) => sum + length, 0));
  let end = 0;
  for (const word of words) {
    bytes.set(word, end);
    end += word.length;
  }
  return bytes;
}
