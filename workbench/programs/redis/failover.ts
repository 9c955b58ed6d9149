/**
 * The parts of a managed failover. There is no replication: a server in lockstep is deterministic, so
 * a second one that is given its inputs up to some time has the data of a replica that lags behind.
 * This module uses the real operating system, as lockstep_server.ts does.
 *
 * @module
 */
import { type Random, randomBelow } from "../../../lib/random.ts";
import {
  type LockstepInput,
  type LockstepInstallation,
  type LockstepOptions,
  type LockstepOutput,
  LockstepServer,
} from "./lockstep_server.ts";

/** The state of a replica at its promotion. */
export interface PromotedReplica {
  /** The data, in the RDB format. */
  readonly snapshot: Uint8Array;
  /** The descriptions of the inputs that changed the primary's data after the snapshot. */
  readonly lostWrites: readonly string[];
}

type Config = LockstepOptions["config"];

/** A healthy replica of a managed service is less than a second behind its primary. */
export const LAG_MS_MAX = 1000;

/** Draws the lag of a replica. One in three has every write, as after a planned failover. */
export function drawLagMs(random: Random): number {
  return randomBelow(random, 3) === 0 ? 0 : 1 + randomBelow(random, LAG_MS_MAX);
}

/** All inputs of a primary since its start. */
export class InputLog {
  readonly #installation: LockstepInstallation;
  readonly #options: LockstepOptions;
  readonly #entries: {
    readonly input: LockstepInput;
    readonly description: string | undefined;
    readonly nowMs: number;
    readonly wallMs: number;
  }[] = [];

  /** Takes the arguments with which the primary was created. */
  constructor(installation: LockstepInstallation, options: LockstepOptions) {
    this.#installation = installation;
    this.#options = options;
  }

  /** @param description The commands that the input completes, if there are any. */
  append(input: LockstepInput, description: string | undefined): void {
    const { clock } = this.#options;
    this.#entries.push({ input, description, nowMs: clock.nowMs(), wallMs: clock.wallMs() });
  }

  /**
   * Returns the primary's data as of `lagMs` ago, or as of its start if that is later. The server is
   * idle between two inputs, so the data has no part of a script or transaction.
   */
  replay(lagMs: number): PromotedReplica {
    const { config } = this.#options;
    const entries = this.#entries;
    const untilMs = this.#options.clock.nowMs() - lagMs;
    const keptCount = Math.max(1, entries.findLastIndex(({ nowMs }) => nowMs <= untilMs) + 1);
    let entry = entries[0]!;
    const clock = { nowMs: () => entry.nowMs, wallMs: () => entry.wallMs };
    const server = new LockstepServer(this.#installation, { ...this.#options, clock });
    const run = (command: string): string => runCommand((it) => server.step(it), config, command);
    const readChanges = () => /^rdb_changes_since_last_save:\d+/m.exec(run("INFO persistence"))![0];
    try {
      for (entry of entries.slice(0, keptCount)) server.step(entry.input);
      run("SAVE");
      const snapshot = server.files().find(({ path }) => path === snapshotPath(config))!.bytes;
      const lostWrites: string[] = [];
      let changes = readChanges();
      for (entry of entries.slice(keptCount)) {
        server.step(entry.input);
        if (entry.description === undefined) continue;
        const before = changes;
        changes = readChanges();
        if (changes !== before) lostWrites.push(entry.description);
      }
      return { snapshot, lostWrites };
    } finally {
      server.close();
    }
  }
}

export function snapshotPath(config: Config): string {
  return config["dbfilename"] ?? "dump.rdb";
}

/** Returns the files from which a server loads a snapshot. An append-only file may start with one. */
export function filesWith(snapshot: Uint8Array, config: Config): LockstepOptions["files"] {
  const hasAof = config["appendonly"]!.toLowerCase() === "yes";
  const path = hasAof ? (config["appendfilename"] ?? "appendonly.aof") : snapshotPath(config);
  return new Map([[path, snapshot]]);
}

/**
 * Runs a command as the default user on a connection of its own, and returns the reply.
 *
 * @param step Gives the server an input. It returns `undefined` once the server has ended.
 * @throws Error if the server rejects the command, or does not answer at once.
 */
export function runCommand(
  step: (input: LockstepInput) => LockstepOutput | undefined,
  { requirepass }: Config,
  command: string,
): string {
  const opening = step({ kind: "open" });
  if (opening === undefined) return "";
  const client = opening.opened!;
  const send = (words: readonly string[]): string => {
    const strings = words.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`);
    const bytes = Buffer.from(`*${words.length}\r\n${strings.join("")}`);
    // A server that has reached maxclients answers the connection itself.
    const output = opening.replies.has(client) ? opening : step({ kind: "data", client, bytes });
    const reply = Buffer.concat(output?.replies.get(client) ?? []).toString();
    if (output === undefined || /^[+$]/.test(reply)) return reply;
    throw new Error(
      `cannot fail over: the default user must be able to run ${words[0]}, ` +
        `got ${reply.slice(1).trim() || "no reply"}`,
    );
  };
  if (requirepass) send(["AUTH", requirepass]);
  const reply = send(command.split(" "));
  step({ kind: "close", client });
  return reply;
}
