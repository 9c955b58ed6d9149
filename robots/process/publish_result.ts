/**
 * Publishes the result of a robot that is done: claims the winner key and, if it wins, writes the
 * file and ends the run. Every step can be repeated, so a winner that dies in between finishes
 * after its restart.
 *
 * @module
 */
import { join } from "node:path";
import { sleep } from "../platform/deadline.ts";
import { resultDirectory } from "../redis/result_folder.ts";
import { type Claim, type ClaimOutcome, PublishingSteps } from "../secret/winner_protocol.ts";
import { claimWinner } from "../redis/winner_key.ts";
import type { InstanceContext } from "./event_reporter.ts";
import { sha256, writeAtomically } from "../storage/write_atomically.ts";

const RETRY_MS = 200;

/** Tries of each step: a Redis away for a minute is waited for. */
const TRIES_MAX = 300;

/** Faults to inject while the result is published. */
export interface PublishingFaults {
  /** @throws Error while the store cannot be reached. */
  reach(): void;
  /**
   * Sends a claim with `ask`, and may end this process before the answer is known.
   *
   * @throws Error (as rejection) when the store cannot be reached or the answer was lost.
   */
  claim(ask: () => Promise<ClaimOutcome>): Promise<ClaimOutcome>;
  /** @throws Error as node:fs does, when the file cannot be written. */
  openFile(): void;
  /** Half of the file is written; may end this process. */
  halfWritten(): Promise<void>;
}

export interface ResultPublisherOptions extends InstanceContext {
  readonly dir: string;
  /** Where else to write. From this machine's user, never from Redis: that could name any file. */
  readonly out?: string | undefined;
  readonly read: () => Uint8Array;
  /** The result is not the secret: this instance must end. */
  readonly wrong: (reason: string) => void;
  /** It won but cannot finish: a new instance, perhaps on another host, must. */
  readonly failed: (reason: string) => void;
  /** The faults in force now. @default none */
  readonly faults?: () => PublishingFaults | undefined;
}

export class ResultPublisher {
  readonly #options: ResultPublisherOptions;
  #work: Promise<void> | undefined;
  #closed = false;
  readonly #steps = new PublishingSteps();
  #claim: Claim | undefined;
  #written: { path: string; bytes: number; sha256: string } | undefined;
  /** What was last reported to keep it from the next step. */
  #hindrance: string | undefined;

  constructor(options: ResultPublisherOptions) {
    this.#options = options;
  }

  /** The robot is done: tries to win, in the background. */
  begin(): void {
    this.#work ??= this.#win();
  }

  /** Repeats a successful claim and a published result after Redis has lost its data. */
  async reassert(): Promise<void> {
    // If another robot has claimed the key meanwhile, it is the only winner.
    if (this.#claim === undefined || !this.#steps.holds) return;
    this.#steps.claimed(await this.#ask(this.#claim));
    if (this.#steps.step === "announce") await this.#announce();
  }

  /** Waits for the current step. */
  async close(): Promise<void> {
    this.#closed = true;
    await this.#work;
  }

  async #win(): Promise<void> {
    const { robot, generation, run, read, wrong, reports, logger } = this.#options;
    const secret = read();
    const claim: Claim = { claimant: robot, generation, digest: sha256(secret) };
    if (claim.digest !== run.config.secret.sha256) {
      // Some words were forged, and this robot could not know.
      wrong(`the whole has sha256 ${claim.digest} instead of ${run.config.secret.sha256}`);
      return;
    }
    const outcome = await this.#insist("claim", () => this.#ask(claim));
    if (outcome === undefined) return;
    this.#steps.claimed(outcome);
    if (this.#steps.step !== "write") return;
    this.#claim = claim;
    // Also after a restart: the first instance may have died before it could report.
    reports.note("winner", { alone: true, fields: { reason: claim.digest } });
    logger.info({ event: "winner", outcome, digest: claim.digest });
    if (!(await this.#write(secret, claim.digest))) return;
    // First the report, then the end: after it observers stop reading.
    await this.#insist("report", () => reports.send());
    await this.#insist("announce", () => this.#announce());
  }

  #ask(claim: Claim): Promise<ClaimOutcome> {
    const { store, faults } = this.#options;
    const ask = (): Promise<ClaimOutcome> => claimWinner(store.redis, store.keys, claim);
    return faults?.()?.claim(ask) ?? ask();
  }

  /** Writes the file, unless the claim was lost meanwhile; returns whether it did. */
  async #write(secret: Uint8Array, digest: string): Promise<boolean> {
    const { store, run, robot, dir, out, failed, reports, logger } = this.#options;
    const own = join(resultDirectory(dir, store.run, run.config.directory), "secret.txt");
    const path = out ?? own;
    for (const file of new Set([own, path])) {
      const written = await this.#insist(`write ${file}`, () => {
        const faults = this.#options.faults?.();
        faults?.openFile();
        const stillMay = (): boolean => this.#steps.holds;
        const halfway = faults && ((): Promise<void> => faults.halfWritten());
        return writeAtomically(file, secret, robot, stillMay, halfway);
      });
      if (written === undefined) {
        if (!this.#closed) failed(`${robot} claimed to be the winner but cannot write ${file}`);
        return false;
      }
      if (!written) break;
    }
    this.#steps.wrote();
    // Redis lost the claim while the file was being written, and another has it now.
    if (this.#steps.step !== "announce") return false;
    this.#written = { path, bytes: secret.length, sha256: digest };
    reports.note("written", { alone: true, fields: { file: this.#written } });
    logger.info({ event: "written", path, bytes: secret.length });
    return true;
  }

  async #announce(): Promise<void> {
    const { store, robot, faults } = this.#options;
    // It may have lost its claim since it wrote.
    if (this.#written === undefined || this.#steps.step !== "announce") return;
    faults?.()?.reach();
    const { path, bytes, sha256: digest } = this.#written;
    await store.end("won", { winner: robot, file: path, bytes, sha256: digest });
    this.#steps.announced();
  }

  /** Repeats a step until it succeeds; `undefined` when it never does or the robot is closing. */
  async #insist<T>(step: string, attempt: () => Promise<T>): Promise<T | undefined> {
    const { logger } = this.#options;
    for (let tries = 1; tries <= TRIES_MAX && !this.#closed; tries++) {
      try {
        return await attempt();
      } catch (error) {
        const reason = `cannot ${step}: ${error instanceof Error ? error.message : String(error)}`;
        logger.warn({ event: "victory-delayed", reason, tries });
        this.#hindered(reason);
        await sleep(RETRY_MS);
      }
    }
    return undefined;
  }

  /** Reports a reason once, not at each try. */
  #hindered(reason: string): void {
    if (reason === this.#hindrance) return;
    this.#hindrance = reason;
    this.#options.reports.note("hindered", { alone: true, fields: { reason } });
  }
}
