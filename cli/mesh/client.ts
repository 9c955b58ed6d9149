/**
 * `hearsay mesh members`, `get` and `set`: commands for scripts. Nodes have no client protocol, so
 * each command connects as a temporary observer or node and leaves again.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { Command } from "commander";
import { InvalidTypeError, InvalidValueError } from "../../lib/errors.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import {
  Mesh,
  MeshObserver,
  type MeshObserverOptions,
  type SeedStatus,
  type Value,
} from "../../mesh/mod.ts";
import { printable, printableJson } from "../../ui/terminal/printable.ts";
import { table } from "../../ui/terminal/table.ts";
import {
  type ClusterFlags,
  clusterOptionsOf,
  guestHost,
  peersOption,
} from "../shared/mesh_flags.ts";
import { clusterOption, keyFileOption } from "../shared/shared_options.ts";
import { withFlagNames } from "../shared/mesh_logger.ts";
import { Interruption } from "../shared/signals.ts";
import { durationOption } from "../shared/values.ts";
import { waitForData } from "./initial_sync.ts";
import { formatKey, formatValue, isTemporaryNode, jsonOf, parseValue } from "./shell.ts";

interface Flags extends ClusterFlags {
  readonly peers: readonly string[];
  readonly timeoutMs: number;
  readonly json?: boolean;
}

type VisitorOptions = Omit<MeshObserverOptions, "event" | "sample">;

const TIMEOUT_MS_DEFAULT = 10_000;

/** How often to check whether a seed has accepted or refused the temporary node. */
const POLL_MS = 10;

/** The reasons for a failed handshake that waiting cannot change. */
const FINAL_REFUSALS = new Set(["key", "encryption", "cluster", "version"]);

/** The reasons to wait which mean that a node has responded, but has not joined a mesh itself. */
const NOT_STARTED_REASONS = new Set(["seed-silent", "peer-blocked"]);

export function clientCommands(): Command[] {
  return [
    withOptions(new Command("members"), "")
      .summary("List the members of a running mesh")
      .description("List the members of a running mesh, with their addresses and status.")
      .action((flags: Flags) => listMembers(flags)),
    withOptions(new Command("get"), " color")
      .summary("Print the value of a key")
      .description(
        "Print the value of a key in a running mesh. In a pipe, strings and bytes are written exactly as stored. Exits with 1 if the key does not exist.",
      )
      .argument("<key>", "key to read")
      .action((key: string, flags: Flags) => getKey(key, flags)),
    withOptions(new Command("set"), " color blue")
      .summary("Set a key")
      .description("Set a key in a running mesh, and wait until a member has the new value.")
      .argument("<key>", "key to write")
      .argument("<value>", "a JSON value, or else a string")
      .action((key: string, value: string, flags: Flags) => setKey(key, value, flags)),
  ];
}

function withOptions(command: Command, exampleArguments: string): Command {
  const limits = { defaultMs: TIMEOUT_MS_DEFAULT };
  return command
    .addOption(peersOption("none; required"))
    .addOption(clusterOption())
    .addOption(keyFileOption())
    .addOption(durationOption("--timeout", "timeoutMs", "give up after this time", limits))
    .option("--json", "print the result as JSON")
    .addHelpText(
      "after",
      `\nExamples:\n  hearsay mesh ${command.name()}${exampleArguments} --peers localhost:5001`,
    );
}

function listMembers(flags: Flags): Promise<void> {
  // An observer is told about failed members too. A node that has just joined would not be.
  return visit("list the members", flags, async (options, signal) => {
    const observer = await MeshObserver.open(options);
    const hasMembers = (): boolean => observer.members.length > 0;
    await untilConnected(hasMembers, () => observer.seeds, signal).finally(() => observer.close());
    const members = observer.members
      .filter(({ id }) => !isTemporaryNode(id))
      .map(({ id, address, status, isLeaving }) => ({
        id,
        address,
        status: status === "alive" && isLeaving ? "leaving" : status,
      }))
      .sort((a, b) => a.id.localeCompare(b.id, "en", { numeric: true }));
    const columns = [{ title: "id" }, { title: "address" }, { title: "status" }];
    const rows = members.map((member) => Object.values(member).map(printable));
    const lines = flags.json ? [printableJson(members)] : table(columns, rows, process.stdout);
    process.stdout.write(`${lines.join("\n")}\n`);
  });
}

function getKey(key: string, flags: Flags): Promise<void> {
  return withData(`get ${formatKey(key)}`, flags, async (mesh) => {
    const value = mesh.get(key);
    if (value === undefined) throw new UserError("key not found");
    if (flags.json) process.stdout.write(`${printableJson(jsonOf(value))}\n`);
    else process.stdout.write(process.stdout.isTTY ? `${formatValue(value)}\n` : exactly(value));
  });
}

/** Returns a value as a script expects it. A newline would corrupt bytes, so they get none. */
function exactly(value: Value): string | Uint8Array {
  if (value instanceof Uint8Array) return value;
  return `${typeof value === "string" ? value : formatValue(value)}\n`;
}

function setKey(key: string, text: string, flags: Flags): Promise<void> {
  // A write replaces only the values that its node has received, so `set` needs the data too.
  return withData(`set ${formatKey(key)}`, flags, async (mesh, signal) => {
    mesh.set(key, parseValue(text));
    const result = await mesh.drain({ signal }).catch(() => undefined);
    if (!result?.isHandedOff) throw new UserError("no member confirmed the write; it may be lost");
    process.stdout.write(flags.json ? "true\n" : "ok\n");
  });
}

/** Calls `action` with a temporary node that has received the mesh's data. */
function withData(
  operation: string,
  flags: Flags,
  action: (mesh: Mesh, signal: AbortSignal) => Promise<void>,
): Promise<void> {
  return visit(operation, flags, async (options, signal) => {
    await using mesh = await Mesh.open(options);
    // Announce at once that this node is leaving, so that no member counts it as a copy of its data.
    mesh.drain().catch(() => {});
    const hasPeer = (): boolean => mesh.status().alive > 0;
    await untilConnected(hasPeer, () => mesh.status().seeds, signal);
    const waiting = await waitForData(mesh, () => signal.aborted);
    if (waiting !== undefined) {
      const problem = NOT_STARTED_REASONS.has(waiting.reason)
        ? "the mesh has not started yet; the logs of its nodes say why"
        : "the data did not arrive in time; a large mesh needs a longer --timeout";
      throw new UserError(mesh.status().joinError ?? problem);
    }
    await action(mesh, signal);
  });
}

/**
 * Gives `action` the options with which to connect, and a signal that the timeout or Ctrl-C aborts.
 * Adds `operation` to the message of an expected error.
 */
async function visit(
  operation: string,
  flags: Flags,
  action: (options: VisitorOptions, signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const { peers, timeoutMs } = flags;
  if (peers.length === 0)
    throw new UserError(`cannot ${operation}: pass --peers with the address of a running node`, 2);
  const timeout = AbortSignal.timeout(timeoutMs);
  const options = {
    ...clusterOptionsOf(flags),
    id: `cli-${randomBytes(6).toString("hex")}`,
    peers,
    bind: { host: await guestHost(flags) },
    // A failure is reported once, as the command's error.
    logger: { info() {}, warn() {}, error() {} },
  };
  using interruption = new Interruption();
  try {
    await action(options, AbortSignal.any([interruption.signal, timeout]));
  } catch (error) {
    const isInvalid = error instanceof InvalidValueError || error instanceof InvalidTypeError;
    if (!isInvalid && !(error instanceof UserError)) throw error;
    if (interruption.exitCode !== undefined) process.exitCode = interruption.exitCode;
    else
      throw new UserError(
        `cannot ${operation}: ${withFlagNames(error.message)}`,
        isInvalid ? 2 : 1,
      );
  }
}

/** @throws UserError with each seed's problem if all refuse the connection or `signal` aborts. */
async function untilConnected(
  isConnected: () => boolean,
  getSeeds: () => readonly SeedStatus[],
  signal: AbortSignal,
): Promise<void> {
  while (!isConnected()) {
    const seeds = getSeeds();
    const isRefused = seeds.every(({ lastError }) => FINAL_REFUSALS.has(lastError?.reason ?? ""));
    if (isRefused || signal.aborted) {
      const problems = seeds.map(
        ({ address, lastError }) => lastError?.message ?? `no response from ${address}`,
      );
      throw new UserError(problems.join("; "));
    }
    await sleep(POLL_MS);
  }
}
