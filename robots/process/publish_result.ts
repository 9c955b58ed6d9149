/**
 * Publishes the secret once a robot has reconstructed it. The robot tries to set the winner key in
 * Redis and, if it succeeds, writes the result file, passes it to the coordinator and ends the run.
 * Every step is idempotent, so a winner that crashes partway through can finish after it restarts,
 * and the steps can be repeated after a Redis failover.
 *
 * @module
 */
import { join } from "node:path";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { sleep } from "../../lib/platform/deadline.ts";
import { Replication } from "../redis/replication.ts";
import {
  DiskStalledError,
  findWriteProblem,
  isCoordinatorDirectory,
  RESULT_FILE,
  resultDirectory,
  waitForDisk,
} from "../redis/result_directory.ts";
import { type Claim, type ClaimOutcome, PublishingSteps } from "../secret/winner_protocol.ts";
import { claimWinner } from "../redis/winner_key.ts";
import { ClaimGuard, type GuardedClaim } from "./claim_guard.ts";
import type { InstanceContext } from "./context.ts";
import { sha256, writeAtomically } from "../../lib/storage/write_atomically.ts";
import { explainError, outlastOutage } from "../redis/errors.ts";
import { COORDINATOR } from "../redis/keys.ts";

const RETRY_MS = 200;

/** Attempts to write the file (5 s) before the robot turns to the coordinator. */
const WRITE_ATTEMPTS_MAX = 25;

/** Series of such attempts (over a minute) before the robot is restarted, possibly elsewhere. */
const WRITE_ROUNDS_MAX = 12;

/** How long the coordinator may be without its lease. It renews the lease twice per second. */
const COORDINATOR_WAIT_MS = 1500;

/**
 * If less than this remains until the run's timeout, the winner shortens its wait for other writers
 * in proportion, so that waiting cannot make the run time out.
 */
const TIME_LEFT_MS_MIN = 12_000;

/** Faults to inject while the result is published. */
export interface PublishingFaults {
  /** Throws an error if a simulated store outage is in progress. */
  checkReachable(): void;
  /**
   * Wraps `send`, the request that sets the winner key, with fault injection. An injected crash may
   * kill this process before it handles the response.
   *
   * @throws Error if the store is unavailable or the response is dropped.
   */
  claim(send: () => Promise<ClaimOutcome>): Promise<ClaimOutcome>;
  /**
   * Called before the result file is opened. May throw an error with a node:fs code to simulate a
   * write failure.
   *
   * @throws Error if a write failure is injected.
   */
  openFile(): void;
  /**
   * Called when half of the result file has been written. May kill this process to simulate a crash
   * during the write.
   */
  halfWritten(): Promise<void>;
}

export interface ResultPublisherOptions extends InstanceContext {
  readonly host: string;
  readonly dir: string;
  readonly read: () => Uint8Array;
  /** Called if the result does not match the secret's digest. The instance must exit. */
  readonly onDigestMismatch: (reason: string) => void;
  /**
   * Called if the robot won but cannot write the result. The robot must then be restarted, possibly
   * on another host, to finish publishing.
   */
  readonly onFailure: (reason: string) => void;
  /** Returns the currently active faults. @default none */
  readonly faults?: () => PublishingFaults | undefined;
}

export class ResultPublisher {
  readonly #options: ResultPublisherOptions;
  readonly #directory: string;
  #work: Promise<void> | undefined;
  #closed = false;
  readonly #steps = new PublishingSteps();
  readonly #guard: ClaimGuard;
  /** This robot's claim, once it has succeeded. It is kept even if Redis loses it. */
  #claim: Claim | undefined;
  /** Earliest time at which this robot may end the run. */
  #announceAtMs = Infinity;
  #written: { path: string; bytes: number; sha256: string } | undefined;
  /** The most recently reported reason for a retry. */
  #lastRetryReason: string | undefined;

  constructor(options: ResultPublisherOptions) {
    this.#options = options;
    this.#directory = resultDirectory(options.dir, options.store.run, options.run.config.directory);
    this.#guard = new ClaimGuard(new Replication(options.store));
  }

  /** Starts publishing in the background. Idempotent. */
  start(): void {
    this.#work ??= this.#publish();
  }

  /** Claims the winner key and announces the result again after Redis has lost its data. */
  async reassert(): Promise<void> {
    // If another robot has claimed the winner key in the meantime, that robot is the only winner.
    if (this.#claim === undefined || !this.#steps.holds) return;
    this.#steps.claimed(await this.#sendClaim(this.#claim));
    if (!this.#steps.holds) this.#reportAgain();
    else if (monotonicNowMs() >= this.#announceAtMs) await this.#announce();
  }

  /** Stops retrying and waits for the current step to finish. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#guard.close();
    await this.#work;
  }

  async #publish(): Promise<void> {
    const { robot, generation, run, read, onDigestMismatch } = this.#options;
    const secret = read();
    const claim: Claim = { claimant: robot, generation, digest: sha256(secret) };
    if (claim.digest !== run.config.secret.sha256) {
      // A digest mismatch means that part of the secret was forged. The digest covers the whole
      // secret, so the forgery could not be detected earlier.
      onDigestMismatch(
        `the assembled secret has sha256 ${claim.digest}, expected ${run.config.secret.sha256}`,
      );
      return;
    }
    // Give robots that can write the file a head start.
    const checkDirectory = async (): Promise<void> => {
      const problem = await waitForDisk(findWriteProblem(this.#directory, secret.length));
      if (problem !== undefined) throw new Error(problem);
    };
    await this.#retry(`write to ${this.#directory}`, checkDirectory, WRITE_ATTEMPTS_MAX);
    while (!this.#closed) {
      await this.#publishOnPrimary(secret, claim);
      if (!(await this.#guard.waitForFailover())) return;
      this.#reportAgain();
      // A robot that lost must claim again too, because the winner may have exited.
      if (!this.#steps.holds) await this.#guard.yieldToWinner();
    }
  }

  /** Claims the winner key on the current primary and performs the steps that remain. */
  async #publishOnPrimary(secret: Uint8Array, claim: Claim): Promise<void> {
    const { reporter } = this.#options;
    const result = await this.#retry("claim", () =>
      this.#guard.claim(() => this.#sendClaim(claim)),
    );
    if (result === undefined) return;
    this.#steps.claimed(result.outcome);
    if (!this.#steps.holds) return;
    if (this.#steps.step === "write") {
      this.#claim = claim;
      // Report the win even when resuming after a restart, since the previous process may have
      // crashed before reporting it.
      this.#reportWin(claim, result);
      if (!(await this.#write(secret, claim.digest))) return;
      const holdMs = result.holdMs * Math.min(1, this.#timeLeftMs() / TIME_LEFT_MS_MIN);
      this.#announceAtMs = monotonicNowMs() + holdMs;
    }
    // Send the buffered events first, because observers stop reading events once the run has ended.
    await this.#retry("report", () => reporter.send());
    if (await this.#guard.waitForFailover(this.#announceAtMs)) return;
    await this.#retry("announce", () => this.#announce());
  }

  #timeLeftMs(): number {
    const { run } = this.#options;
    return run.startedAtMs + run.config.timeoutMs - monotonicNowMs();
  }

  #reportWin({ claimant, digest }: Claim, { outcome, warning }: GuardedClaim): void {
    const { reporter, logger } = this.#options;
    if (warning !== undefined) {
      reporter.record("hindered", { alone: true, fields: { reason: `warning: ${warning}` } });
      logger.warn({ event: "claim-unconfirmed", reason: warning });
    }
    reporter.record("winner", { alone: true, fields: { reason: digest } });
    logger.info({ event: "winner", winner: claimant, outcome, digest });
  }

  /** Repeats the events of this robot's win, which Redis may have lost along with the winner key. */
  #reportAgain(): void {
    const { reporter } = this.#options;
    if (this.#claim === undefined) return;
    reporter.record("winner", { alone: true, fields: { reason: this.#claim.digest } });
    if (this.#written === undefined) return;
    reporter.record("written", { alone: true, fields: { file: this.#written } });
  }

  async #sendClaim(claim: Claim): Promise<ClaimOutcome> {
    const { store, faults } = this.#options;
    const send = async (): Promise<ClaimOutcome> => {
      const [isReplaced, sinceLossMs] = await Promise.all([
        store.isReplaced(),
        store.sinceDataLossMs(),
      ]);
      // The winner key of another run with the same name must not decide this claim.
      if (isReplaced) throw new Error("a newer run has taken over the name");
      if (!this.#steps.holds && (await this.#guard.mustYield(sinceLossMs, this.#timeLeftMs())))
        throw new Error("Redis may have lost the winner key; waiting for a winner to restore it");
      return claimWinner(store.redis, store.keys, claim);
    };
    return faults?.()?.claim(send) ?? send();
  }

  /**
   * Writes the result file and passes it to the coordinator, unless another robot has become the
   * winner in the meantime. Returns whether the result is ready to be announced.
   */
  async #write(secret: Uint8Array, digest: string): Promise<boolean> {
    const { store, run, robot, reporter, logger } = this.#options;
    const path = await this.#save(secret);
    if (path === undefined) return false;
    this.#steps.wrote();
    // Redis lost the winner key during the write, and another robot has since claimed it.
    if (this.#steps.step !== "announce") return false;
    this.#written = { path, bytes: secret.length, sha256: digest };
    reporter.record("written", { alone: true, fields: { file: this.#written } });
    logger.info({ event: "written", winner: robot, path, bytes: secret.length });
    if (path === "") return true;
    // A replacement coordinator may not have the directory of the current one.
    if (
      run.config.outlivesCoordinator ||
      !(await isCoordinatorDirectory(this.#directory, store.id))
    )
      await this.#upload(secret);
    return true;
  }

  /**
   * Returns the path of the written file, an empty string if the coordinator must write it instead,
   * or `undefined` if neither is possible.
   */
  async #save(secret: Uint8Array): Promise<string | undefined> {
    const { robot, onFailure } = this.#options;
    const path = join(this.#directory, RESULT_FILE);
    let hasReachedDisk = false;
    const write = (): Promise<boolean> => {
      const faults = this.#options.faults?.();
      hasReachedDisk = false;
      faults?.openFile();
      hasReachedDisk = true;
      const halfway = faults && ((): Promise<void> => faults.halfWritten());
      return writeAtomically(path, secret, robot, () => this.#steps.holds, halfway);
    };
    // A second write would disturb one that is only slow, so later attempts wait for the first.
    let pending: Promise<boolean> | undefined;
    const attempt = (): Promise<boolean> =>
      waitForDisk((pending ??= write().finally(() => (pending = undefined))));
    for (let round = 0; round < WRITE_ROUNDS_MAX; round++) {
      if ((await this.#retry(`write ${path}`, attempt, WRITE_ATTEMPTS_MAX)) !== undefined)
        return path;
      if (this.#closed) return undefined;
      const reason = this.#lastRetryReason;
      // An injected write error tests the retries, as in the simulator, so it is not bypassed.
      if (!hasReachedDisk || !(await this.#upload(secret))) continue;
      this.#reportRetry(`warning: ${reason}; the coordinator writes the result instead`);
      return "";
    }
    onFailure(`${robot} won but cannot write ${path}`);
    return undefined;
  }

  /** Stores the result in Redis if a coordinator is expected to fetch it. Returns whether it did. */
  async #upload(secret: Uint8Array): Promise<boolean> {
    const { redis, keys, resultPieces } = this.#options.store;
    const isCanceled = (): boolean => this.#closed;
    const attempt = <T>(step: () => Promise<T>): Promise<T> => outlastOutage(step, { isCanceled });
    const isLeased = async (): Promise<boolean> =>
      (await redis.exists(keys.lease(COORDINATOR))) === 1;
    // Count polls instead of time, because a stall of Redis expires the lease of a live coordinator.
    const hasCoordinator = async (): Promise<boolean> => {
      if (this.#options.run.config.outlivesCoordinator) return !this.#closed;
      for (let ms = 0; ms < COORDINATOR_WAIT_MS && !this.#closed; ms += RETRY_MS) {
        if (await attempt(isLeased)) return true;
        await sleep(RETRY_MS);
      }
      return false;
    };
    try {
      if (!(await hasCoordinator())) return false;
      const onProgress = (progress: string): void =>
        this.#reportRetry(`is uploading the result: ${progress}`);
      await resultPieces.write(new Map([[RESULT_FILE, secret]]), {
        attempt,
        isCanceled,
        onProgress,
      });
      if (await hasCoordinator()) return true;
      // After a shutdown, the next generation resumes the upload.
      if (this.#closed) return false;
    } catch (error) {
      this.#reportRetry(`warning: cannot upload the result: ${(error as Error).message}`);
    }
    // Delete the pieces. If they have filled Redis, it would refuse the write that ends the run.
    await redis.unlink(keys.result).catch(() => {});
    return false;
  }

  async #announce(): Promise<void> {
    const { store, robot, host, faults } = this.#options;
    // Another robot may have become the winner since this robot wrote the file.
    if (this.#written === undefined || this.#steps.step !== "announce") return;
    faults?.()?.checkReachable();
    // On a new primary, this robot must claim the winner key again first.
    if (await this.#guard.hasFailedOver()) return;
    const { path, bytes, sha256: digest } = this.#written;
    await store.end("won", { winner: robot, host, file: path, bytes, sha256: digest });
    this.#steps.announced();
  }

  /**
   * Retries a step until it succeeds. Returns `undefined` if attempts run out, the disk hangs or the
   * publisher is closed, which happens at the latest when the run times out.
   */
  async #retry<T>(
    step: string,
    attempt: () => Promise<T>,
    attemptsMax = Infinity,
  ): Promise<T | undefined> {
    const { logger } = this.#options;
    for (let tries = 1; tries <= attemptsMax && !this.#closed; tries++) {
      try {
        return await attempt();
      } catch (error) {
        const reason = `cannot ${step}: ${explainError(error)}`;
        if (reason !== this.#lastRetryReason) logger.warn({ event: "publish-retry", reason });
        this.#reportRetry(reason);
        if (error instanceof DiskStalledError) break;
        await sleep(RETRY_MS);
      }
    }
    return undefined;
  }

  /** Reports why a step is not done yet, skipping consecutive duplicates. */
  #reportRetry(reason: string): void {
    if (reason === this.#lastRetryReason) return;
    this.#lastRetryReason = reason;
    this.#options.reporter.record("hindered", { alone: true, fields: { reason } });
  }
}
