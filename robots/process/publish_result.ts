/**
 * Publishes the secret once a robot has reconstructed it. The robot tries to set the winner key in
 * Redis and, if it succeeds, writes the result file and ends the run. Every step is idempotent, so
 * a winner that crashes partway through can finish after it restarts.
 *
 * @module
 */
import { join } from "node:path";
import { sleep } from "../platform/deadline.ts";
import { resultDirectory } from "../redis/result_directory.ts";
import { type Claim, type ClaimOutcome, PublishingSteps } from "../secret/winner_protocol.ts";
import { claimWinner } from "../redis/winner_key.ts";
import type { InstanceContext } from "./event_reporter.ts";
import { sha256, writeAtomically } from "../storage/write_atomically.ts";

const RETRY_MS = 200;

/**
 * Maximum number of attempts for each publishing step, enough to survive a one-minute Redis outage.
 */
const ATTEMPTS_MAX = 300;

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
  readonly dir: string;
  /**
   * Path of an additional output file. The path never comes from Redis, because an untrusted path
   * could be used to overwrite any file.
   */
  readonly out?: string | undefined;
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
  #work: Promise<void> | undefined;
  #closed = false;
  readonly #steps = new PublishingSteps();
  #claim: Claim | undefined;
  #written: { path: string; bytes: number; sha256: string } | undefined;
  /** The most recently reported reason for a retry. */
  #lastRetryReason: string | undefined;

  constructor(options: ResultPublisherOptions) {
    this.#options = options;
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
    if (this.#steps.step === "announce") await this.#announce();
  }

  /** Stops retrying and waits for the current step to finish. */
  async close(): Promise<void> {
    this.#closed = true;
    await this.#work;
  }

  async #publish(): Promise<void> {
    const { robot, generation, run, read, onDigestMismatch, reporter, logger } = this.#options;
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
    const outcome = await this.#retry("claim", () => this.#sendClaim(claim));
    if (outcome === undefined) return;
    this.#steps.claimed(outcome);
    if (this.#steps.step !== "write") return;
    this.#claim = claim;
    // Report the win even when resuming after a restart, since the previous process may have
    // crashed before reporting it.
    reporter.record("winner", { alone: true, fields: { reason: claim.digest } });
    logger.info({ event: "winner", outcome, digest: claim.digest });
    if (!(await this.#write(secret, claim.digest))) return;
    // Send the buffered events first, because observers stop reading events once the run has ended.
    await this.#retry("report", () => reporter.send());
    await this.#retry("announce", () => this.#announce());
  }

  #sendClaim(claim: Claim): Promise<ClaimOutcome> {
    const { store, faults } = this.#options;
    const send = (): Promise<ClaimOutcome> => claimWinner(store.redis, store.keys, claim);
    return faults?.()?.claim(send) ?? send();
  }

  /**
   * Writes the result file unless another robot has become the winner in the meantime. Returns
   * whether the file was written.
   */
  async #write(secret: Uint8Array, digest: string): Promise<boolean> {
    const { store, run, robot, dir, out, onFailure, reporter, logger } = this.#options;
    const own = join(resultDirectory(dir, store.run, run.config.directory), "secret.txt");
    const path = out ?? own;
    for (const file of new Set([own, path])) {
      const written = await this.#retry(`write ${file}`, () => {
        const faults = this.#options.faults?.();
        faults?.openFile();
        const holdsClaim = (): boolean => this.#steps.holds;
        const halfway = faults && ((): Promise<void> => faults.halfWritten());
        return writeAtomically(file, secret, robot, holdsClaim, halfway);
      });
      if (written === undefined) {
        if (!this.#closed) onFailure(`${robot} won but cannot write ${file}`);
        return false;
      }
      if (!written) break;
    }
    this.#steps.wrote();
    // Redis lost the winner key during the write, and another robot has since claimed it.
    if (this.#steps.step !== "announce") return false;
    this.#written = { path, bytes: secret.length, sha256: digest };
    reporter.record("written", { alone: true, fields: { file: this.#written } });
    logger.info({ event: "written", path, bytes: secret.length });
    return true;
  }

  async #announce(): Promise<void> {
    const { store, robot, faults } = this.#options;
    // Another robot may have become the winner since this robot wrote the file.
    if (this.#written === undefined || this.#steps.step !== "announce") return;
    faults?.()?.checkReachable();
    const { path, bytes, sha256: digest } = this.#written;
    await store.end("won", { winner: robot, file: path, bytes, sha256: digest });
    this.#steps.announced();
  }

  /**
   * Retries a step until it succeeds. Returns `undefined` if attempts run out or the publisher is
   * closed.
   */
  async #retry<T>(step: string, attempt: () => Promise<T>): Promise<T | undefined> {
    const { logger } = this.#options;
    for (let tries = 1; tries <= ATTEMPTS_MAX && !this.#closed; tries++) {
      try {
        return await attempt();
      } catch (error) {
        const reason = `cannot ${step}: ${error instanceof Error ? error.message : String(error)}`;
        logger.warn({ event: "publish-retry", reason, tries });
        this.#reportRetry(reason);
        await sleep(RETRY_MS);
      }
    }
    return undefined;
  }

  /** Reports why a step is being retried, skipping consecutive duplicates. */
  #reportRetry(reason: string): void {
    if (reason === this.#lastRetryReason) return;
    this.#lastRetryReason = reason;
    this.#options.reporter.record("hindered", { alone: true, fields: { reason } });
  }
}
