/**
 * Implements `hearsay host --coordinate`: if no coordinator appears, the waiting hosts elect one of
 * them to start it. Docker Compose needs this when it is asked for only `redis` and `robot`.
 *
 * @module
 */
import { type ChildProcess, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { Leases, newHolder, RENEW_MS } from "../../coordinator/host/leases.ts";
import { robotId } from "../../lib/ids.ts";
import { sleep } from "../../lib/platform/deadline.ts";
import { PACKAGE_ROOT } from "../../lib/platform/paths.ts";
import { close, connect } from "../../robots/redis/connect.ts";
import type { RunStore } from "../../robots/redis/run_store.ts";
import { readWinner } from "../../robots/redis/winner_key.ts";
import { discoverHosts } from "./discover.ts";
import { REPLACED_REASON } from "../../coordinator/lifecycle/name_lease.ts";
import { COORDINATOR } from "../../robots/redis/keys.ts";
import { printNotice } from "../../ui/terminal/wrap.ts";

/**
 * How long a coordinator has to appear after the last host did. Compose starts it right after the
 * last host, and both take about equally long to load, even on a busy machine.
 */
export const STANDBY_DELAY_MS = 5000;

/** Name of the lease that each arriving host overwrites. The election starts when it expires. */
const ARRIVAL = robotId("host-arrival");

/** Name of the lease that the elected host holds while its coordinator runs. */
const STANDBY = robotId("standby-coordinator");

/**
 * Replaces the holder of that lease when the coordinator has exited. A lease that merely expired
 * proves nothing, because the elected host may only be slow.
 */
const EXITED = "exited";

/** Polling interval after a run. The next `docker compose up` needs the hosts to have exited. */
const EXIT_POLL_MS = 100;

const LABEL_PREFIX = "standby-";

interface StandbyOptions {
  readonly hostName: string;
  readonly dir: string;
  /** DNS name that resolves while a regular coordinator is starting or running. */
  readonly deferTo?: string;
}

export class StandbyCoordinator {
  readonly #holder: string;
  /** A unique host name for the coordinator, by which its lease can be recognized. */
  readonly #label = `${LABEL_PREFIX}${randomBytes(6).toString("hex")}`;
  readonly #env: NodeJS.ProcessEnv;
  readonly #deferTo: string | undefined;
  #lookup: Promise<boolean> | undefined;
  #hasSeenRegular = false;
  /** The coordinator of the run that this host joined. */
  #joined: string | undefined;
  #hasArrived = false;
  #hasExited = false;
  #isStopped = false;
  #child: ChildProcess | undefined;
  #exited: Promise<void> | undefined;

  constructor({ hostName, dir, deferTo }: StandbyOptions) {
    this.#deferTo = deferTo;
    this.#holder = newHolder(hostName);
    this.#env = { ...process.env, HEARSAY_RUNS_DIR: dir, HEARSAY_HOST_NAME: this.#label };
  }

  /**
   * Takes part in the election. Call it repeatedly while the run has no coordinator.
   *
   * @returns `false` if the regular or elected coordinator has exited without starting a run.
   */
  async poll(store: RunStore, redisUrl: string): Promise<boolean> {
    const leases = new Leases(store.redis, store.keys);
    if (!this.#hasArrived) {
      await store.redis.set(store.keys.lease(ARRIVAL), this.#holder, "PX", STANDBY_DELAY_MS);
      await leases.release(STANDBY, EXITED);
      this.#hasArrived = true;
    }
    // Look on every poll, because a coordinator with an invalid setting exits quickly. Do not wait
    // yet, because looking up an unknown name can take seconds.
    const isRegularUp = this.#lookUpRegular();
    const holders = await leases.holders([COORDINATOR, ARRIVAL, STANDBY]);
    if (holders.get(COORDINATOR) !== undefined || holders.get(ARRIVAL) !== undefined) return true;
    if (this.#wasElected) return !this.#hasExited;
    if (holders.get(STANDBY) === EXITED) return false;
    if (holders.get(STANDBY) !== undefined || (await isRegularUp)) return true;
    if (this.#hasSeenRegular) return false;
    // The election may have ended during a slow lookup.
    if ((await leases.holders([COORDINATOR])).get(COORDINATOR) !== undefined) return true;
    if (await leases.acquire(STANDBY, this.#holder)) this.#exited = this.#run(store, redisUrl);
    return true;
  }

  /**
   * Kills this host's coordinator if another one, which was only slow, holds the run's name. It would
   * otherwise wait for the name and start a second run.
   */
  yieldTo(coordinator: string | undefined): void {
    this.#joined = coordinator;
    if (coordinator === undefined || coordinator.startsWith(`${this.#label}/`)) return;
    this.#child?.kill("SIGKILL");
    this.#exited = undefined;
  }

  /** Ends the run, if this host started its coordinator. Compose turns Ctrl-C into SIGTERM. */
  stop(): void {
    this.#isStopped = true;
    // On Windows, any signal would kill the coordinator, which gets Ctrl-C from the console anyway.
    if (process.platform !== "win32") this.#child?.kill("SIGINT");
  }

  /** Waits until the coordinator, if this host started one, has printed its summary and exited. */
  async close(): Promise<void> {
    await this.#exited;
  }

  /** Whether this host was elected and has started a coordinator. */
  get #wasElected(): boolean {
    return this.#exited !== undefined;
  }

  /**
   * Finds out, after the run, whether another one follows that needs this host. A new coordinator
   * with other settings replaces the run. An elected host ends the run when it stops, but its
   * container may only have been removed by scaling down.
   *
   * @param runId ID of the run that this host joined.
   */
  async isRunFollowing(store: RunStore, runId: string | undefined): Promise<boolean> {
    const leases = new Leases(store.redis, store.keys);
    while (!this.#isStopped) {
      const holders = await leases.holders([COORDINATOR, STANDBY]);
      const { id = runId, reason, reported } = await store.runFields();
      if (id !== runId || reason === REPLACED_REASON) return true;
      if (!this.#joined?.startsWith(LABEL_PREFIX)) return false;
      if (holders.get(COORDINATOR) === undefined && (holders.get(STANDBY) ?? EXITED) === EXITED) {
        if (reason === "interrupted by SIGINT") return true;
        if (reported) return false;
        // The lease has expired if the elected host died. Only one of the others reports that.
        const key = store.keys.lease(STANDBY);
        if (await store.redis.set(key, EXITED, "PX", STANDBY_DELAY_MS, "NX"))
          await reportLostCoordinator(store);
        return false;
      }
      await sleep(EXIT_POLL_MS);
    }
    return false;
  }

  #lookUpRegular(): Promise<boolean> {
    if (this.#deferTo === undefined) return Promise.resolve(false);
    return (this.#lookup ??= discoverHosts(this.#deferTo).then((addresses) => {
      this.#lookup = undefined;
      this.#hasSeenRegular ||= addresses > 0;
      return addresses > 0;
    }));
  }

  async #run({ run, keys }: RunStore, redisUrl: string): Promise<void> {
    const args = [join(PACKAGE_ROOT, "bin/hearsay.mjs"), "run", "--run", run, "--again"];
    const child = spawn(process.execPath, [...args, "--hosted", "0", "--no-live"], {
      env: { ...this.#env, HEARSAY_REDIS: redisUrl },
      stdio: ["ignore", "inherit", "inherit"],
    });
    this.#child = child;
    const redis = connect(redisUrl, { role: "commands", name: "hearsay-standby" });
    const leases = new Leases(redis, keys);
    const own = new Map([[STANDBY, this.#holder]]);
    const renewal = setInterval(() => void leases.renew(own).catch(() => {}), RENEW_MS);
    await new Promise((resolve) => child.once("exit", resolve).once("error", resolve));
    clearInterval(renewal);
    await redis.set(keys.lease(STANDBY), EXITED, "PX", 2 * STANDBY_DELAY_MS).catch(() => {});
    this.#hasExited = true;
    await close(redis);
  }
}

/** Prints the outcome of a run whose coordinator could not. */
async function reportLostCoordinator({ redis, keys, run }: RunStore): Promise<void> {
  const winner = await readWinner(redis, keys);
  const outcome = winner
    ? `${winner.claimant} won; its file is in the results directory of its host`
    : "no robot won";
  printNotice(`the coordinator of run ${run} died, so there is no summary or report; ${outcome}`);
}
