/**
 * `hearsay mesh`: runs a mesh node that reads commands from a terminal or a pipe.
 *
 * @module
 */
import { createInterface, type Interface } from "node:readline";
import { Command, Option } from "commander";
import { HandoffError } from "../../mesh/base/errors.ts";
import { Mesh } from "../../mesh/node/mesh.ts";
import type { MeshOptions } from "../../mesh/node/mesh_options.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { printable, printableJson } from "../../ui/terminal/printable.ts";
import { columnsOf, printNotice, wrapLine } from "../../ui/terminal/wrap.ts";
import { LineReader } from "../../workbench/node/line_reader.ts";
import { listenProblem } from "../shared/listen_problem.ts";
import {
  advertiseOption,
  bindOption,
  bootstrapExpectOption,
  type ClusterFlags,
  clusterOptionsOf,
  dataDirOption,
  idOption,
  peersOption,
} from "../shared/mesh_flags.ts";
import { commandLogger, withFlagNames } from "../shared/mesh_logger.ts";
import { type NodeArguments, nodeArgumentsOf } from "./arguments.ts";
import { clientCommands } from "./client.ts";
import { waitForData } from "./initial_sync.ts";
import { keygenCommand } from "./keygen.ts";
import {
  executeLine,
  completionsOf,
  formatKey,
  formatValue,
  isTemporaryNode,
  jsonOf,
} from "./shell.ts";
import { clusterOption, keyFileOption, rejectLeadingOptions } from "../shared/shared_options.ts";
import { onSignals } from "../shared/signals.ts";
import { formatAddress, LOOPBACK, rate } from "../shared/values.ts";

/**
 * How long to wait for a peer when joining or leaving the cluster. A running peer responds
 * within milliseconds.
 */
const PEER_TIMEOUT_MS = 5000;

/**
 * The reasons for which a script stops waiting for the initial sync. It keeps waiting for the nodes
 * that `--bootstrap-expect` asks for.
 */
const SYNC_FAILURES: Readonly<Record<string, string>> = {
  refused: "a seed refused the connection",
  "seed-silent": "a seed does not respond",
  "peer-blocked": "the mesh has not started yet",
  "data-unreachable": "the members that have the data are unreachable",
};

interface Flags extends ClusterFlags, NodeArguments {
  readonly bootstrapExpect?: number;
  readonly dir?: string;
  readonly loss?: number;
  readonly json?: boolean;
}

export function meshCommand(): Command {
  const command = new Command("mesh")
    .enablePositionalOptions()
    .description("Start one node of a replicated key-value store and open an interactive shell.")
    .usage("[options] [[id] port [bootstrap-host bootstrap-port]]")
    .argument("[id]", "unique node ID, like --id")
    .argument("[port]", "UDP port to listen on (default: the port in --bind, or a free port)")
    .argument("[bootstrap-host]", "host of an existing node, like --peers")
    .argument("[bootstrap-port]", "UDP port of that node")
    .addOption(idOption())
    .addOption(bindOption().default({ host: LOOPBACK, port: 0 }, LOOPBACK))
    .addOption(peersOption())
    .addOption(bootstrapExpectOption())
    .addOption(advertiseOption())
    .addOption(clusterOption())
    .addOption(keyFileOption())
    .addOption(
      dataDirOption("directory in which to persist data (default: keep data in memory only)"),
    )
    .addOption(
      new Option("--loss <fraction>", "fraction of outgoing datagrams to drop").argParser(rate),
    )
    .option("--json", "print command results and events as JSON, one per line")
    .addHelpText(
      "after",
      `
Examples:
  hearsay mesh get message --peers localhost:5001
  hearsay mesh --bind 0.0.0.0:5001 --peers db1:5001 --key-file cluster.key

Start two nodes in separate terminals. Type "set message hello" in one, and
"get message" in the other:
  hearsay mesh a 5001
  hearsay mesh b 5002 localhost 5001

A non-loopback address requires --key-file, with the same key on every node.
In the shell, type "help" for its commands.`,
    )
    .hook("preSubcommand", rejectLeadingOptions)
    .action(function () {
      return runNode(this.args, this.opts<Flags>());
    });
  for (const subcommand of [...clientCommands(), keygenCommand()]) command.addCommand(subcommand);
  return command;
}

async function runNode(words: readonly string[], flags: Flags): Promise<void> {
  const node = nodeArgumentsOf(words, flags);
  const { bootstrapExpect } = flags;
  let prompt: Prompt | undefined;
  const logger = commandLogger((line) =>
    prompt === undefined ? printNotice(line) : prompt.warn(line),
  );
  const options: MeshOptions = {
    ...node,
    ...clusterOptionsOf(flags),
    logger: {
      ...logger,
      warn(fields: { readonly event?: string }, message) {
        logger.warn(fields, message);
        // A script, such as one that refreshes a backup, must not take stale data for the mesh's.
        if (fields.event === "joined_from_disk" && !isInteractive(flags)) process.exitCode = 1;
      },
    },
    ...(bootstrapExpect !== undefined && { bootstrapExpect }),
    ...(flags.dir !== undefined && { dir: flags.dir }),
    ...(flags.loss !== undefined && { faults: { rules: [{ kind: "loss", rate: flags.loss }] } }),
  };
  const mesh = await Mesh.open(options).catch((error: unknown) => {
    throw listenProblem(error, formatAddress(node.bind));
  });
  mesh.on("error", ({ message }) => reportError(withFlagNames(message)));
  let hasNameConflict = false;
  mesh.on("nameConflict", ({ message }) => {
    reportError(message);
    hasNameConflict = true;
    prompt?.close();
  });
  // Scripted commands expect to see the cluster's data, so wait for the initial sync.
  if (!isInteractive(flags)) await sync(mesh);
  if (hasNameConflict) return;
  prompt = new Prompt(mesh, flags);
  // The handlers stay installed, so that closing the terminal cannot cut the final flush short.
  onSignals(() => prompt?.close());
  await prompt.ended;
  prompt = undefined;
  // With a directory, closing does not wait for a peer, but a script expects its writes to spread.
  if (
    !hasNameConflict &&
    flags.dir !== undefined &&
    (node.peers.length > 0 || mesh.status().alive > 0)
  )
    await mesh.drain({ signal: AbortSignal.timeout(PEER_TIMEOUT_MS) }).catch(() => {});
  await mesh.close().catch((error: Error) => {
    if (error instanceof HandoffError) throw new UserError(withFlagNames(error.message));
    throw new UserError(`cannot persist pending writes: ${error.message}`);
  });
}

function isInteractive({ json = false }: Flags): boolean {
  return process.stdin.isTTY && !json;
}

/** Waits for the mesh's data, and reports an error if it cannot arrive. The logger prints why. */
async function sync(mesh: Mesh): Promise<void> {
  const timeout = AbortSignal.timeout(PEER_TIMEOUT_MS);
  const waiting = await waitForData(
    mesh,
    ({ reason }) => timeout.aborted && reason in SYNC_FAILURES,
  );
  if (waiting !== undefined)
    reportError(`cannot sync: ${SYNC_FAILURES[waiting.reason]}; continuing with local data`);
}

function describePeerEvent(id: string, kind: string): string {
  if (kind === "unreachable") return `${id} is alive, but unreachable from this node`;
  return kind === "reachable" ? `${id} is reachable again` : `${id} has ${kind}`;
}

function reportError(problem: string): void {
  printNotice(problem);
  process.exitCode = 1;
}

/** Room for a command with the largest value, 100 KiB, even if every character is escaped. */
const LINE_BYTES_MAX = 2 ** 20;

/** The read-eval-print loop. Events are printed above the line being edited. */
class Prompt {
  readonly ended: Promise<void>;
  readonly #mesh: Mesh;
  readonly #json: boolean;
  readonly #keyFile: string | undefined;
  /** Whether input comes from a user at a terminal. */
  readonly #isInteractive: boolean;
  readonly #lines: Interface;
  #unwatch: (() => void) | undefined;
  #isClosed = false;

  constructor(mesh: Mesh, flags: Flags) {
    this.#mesh = mesh;
    this.#json = flags.json ?? false;
    this.#keyFile = flags.keyFile;
    this.#isInteractive = isInteractive(flags);
    this.#lines = createInterface({
      input: process.stdin,
      output: this.#isInteractive ? process.stdout : undefined,
      prompt: `${mesh.id}> `,
      completer: (line: string) => [completionsOf(line), line],
    });
    this.ended = new Promise((resolve) => this.#lines.on("close", resolve));
    this.#lines.on("close", () => this.#onClose());
    if (process.stdin.isTTY) this.#lines.on("line", (line) => this.#execute(line));
    else this.#readScript();
    // Terminal I/O fails once the window is closed. That must not prevent the final flush.
    if (this.#isInteractive)
      for (const stream of [this.#lines, process.stderr]) stream.on("error", () => {});
    mesh.on("peer", ({ kind, id }) => {
      if (!this.#isClosed && !isTemporaryNode(id))
        this.#print([describePeerEvent(id, kind)], { peer: id, kind });
    });
    mesh.map("").onSiblingsChange((key) => this.#reportLostWrite(key));
    if (this.#isInteractive)
      this.#print(
        [`${mesh.id} listening on ${mesh.status().address}; type "help" for commands`],
        null,
      );
  }

  close(): void {
    this.#lines.close();
  }

  /** Prints a warning without disturbing the line being edited. */
  warn(line: string): void {
    if (this.#isInteractive)
      this.#print(wrapLine(line, columnsOf(process.stdout)).split("\n"), null);
    else printNotice(line);
  }

  /** Executes the lines of a file or pipe, in which readline would accept any length and bytes. */
  #readScript(): void {
    const bad = (_: string, number: number, reason: string): void => {
      if (this.#isClosed) return;
      printNotice(`line ${number} of standard input ${reason}`);
      process.exitCode = 2;
      this.close();
    };
    const reader = new LineReader({ line: (line) => this.#execute(line), bad }, LINE_BYTES_MAX);
    process.stdin.on("data", (chunk: Buffer) => reader.push(chunk));
    process.stdin.prependListener("end", () => reader.end());
  }

  #onClose(): void {
    this.#isClosed = true;
    this.#watch(false);
    // Erase the prompt, so that the user's own shell starts on an empty line.
    if (this.#isInteractive) this.#print([], null);
  }

  /** Tells the user if a concurrent write to `key` has replaced one that this node made. */
  #reportLostWrite(key: string): void {
    const [winner, ...others] = this.#mesh.map("").siblings(key);
    const lost = others.find(({ origin }) => origin === this.#mesh.id);
    if (winner === undefined || lost === undefined) return;
    const value = formatValue(winner.value);
    const lostValue = formatValue(lost.value);
    if (value === lostValue) return;
    const { origin } = winner;
    this.#print([`conflict: ${formatKey(key)} = ${value} (${origin}) replaced your ${lostValue}`], {
      kind: "conflict",
      key,
      value: jsonOf(winner.value),
      origin,
      lost: jsonOf(lost.value),
    });
  }

  #execute(line: string): void {
    // Readline still delivers the lines that it had read ahead of "quit".
    if (this.#isClosed) return;
    if (line.trim() === "quit" || line.trim() === "exit") {
      this.close();
      return;
    }
    const result = executeLine(line, {
      mesh: this.#mesh,
      partition: (ids) => this.#mesh.partition(ids),
      watch: (isOn) => this.#watch(isOn),
      keyFile: this.#keyFile,
    });
    if (result?.isError === true && !this.#isInteractive) process.exitCode ||= 2;
    if (result !== undefined) this.#print(result.lines, result.data);
    else if (process.stdin.isTTY) this.#lines.prompt();
  }

  #watch(isOn: boolean): void {
    this.#unwatch?.();
    this.#unwatch = isOn
      ? this.#mesh.on("change", ({ kind, key, value, origin }) => {
          const removal = kind === "expire" ? "expired" : "deleted";
          const description = value === undefined ? removal : `= ${formatValue(value)}`;
          this.#print([`${formatKey(key)} ${description} (${origin})`], {
            key,
            value: value === undefined ? null : jsonOf(value),
            origin,
          });
        })
      : undefined;
  }

  #print(lines: readonly string[], data: unknown): void {
    const text = this.#json
      ? `${printableJson(data)}\n`
      : lines.map((line) => `${printable(line)}\n`).join("");
    // Overwrite the prompt and any partial input; both are redrawn below the output.
    process.stdout.write(this.#isInteractive ? `\r\u001b[K${text}` : text);
    if (this.#isInteractive && !this.#isClosed) this.#lines.prompt(true);
  }
}
