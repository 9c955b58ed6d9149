/**
 * `hearsay mesh ID PORT`: runs a mesh node that reads commands from a terminal or a pipe.
 *
 * @module
 */
import { createInterface, type Interface } from "node:readline";
import { Command, InvalidArgumentError, Option } from "commander";
import { isRobotId } from "../../robots/engine/ids.ts";
import { stringifyJson } from "../../robots/engine/json.ts";
import { Mesh } from "../../robots/mesh/mesh.ts";
import type { MeshOptions } from "../../robots/mesh/mesh_options.ts";
import { UserError } from "../../robots/platform/user_error.ts";
import { readKeys } from "../shared/key_file.ts";
import { listenProblem } from "../shared/listen_problem.ts";
import { executeLine, completionsOf, formatKey, formatValue } from "./shell.ts";
import { onSignals } from "../shared/signals.ts";
import { PORT_MAX, rate, integerInRange } from "../shared/values.ts";

/**
 * How long to wait for a peer when joining the cluster or flushing writes. A running peer responds
 * within milliseconds.
 */
const PEER_TIMEOUT_MS = 5000;

interface Flags {
  readonly bind: string;
  readonly dir?: string;
  readonly keyFile?: string;
  readonly loss?: number;
  readonly json?: boolean;
}

export function meshCommand(): Command {
  const port = integerInRange(0, PORT_MAX);
  return new Command("mesh")
    .description("Start one node of a replicated key-value store and open an interactive shell.")
    .argument("<id>", "unique node ID", nodeId)
    .argument("<port>", "UDP port to listen on", port)
    .argument("[bootstrap-host]", "host of an existing node through which to join the cluster")
    .argument(
      "[bootstrap-port]",
      "UDP port of the existing node through which to join the cluster",
      port,
    )
    .addOption(new Option("--bind <host>", "address to listen on").default("127.0.0.1"))
    .addOption(
      new Option(
        "--dir <directory>",
        "directory in which to persist data (default: keep data in memory only)",
      ),
    )
    .addOption(new Option("--key-file <file>", "file containing the encryption keys, one per line"))
    .addOption(
      new Option("--loss <rate>", "fraction of outgoing datagrams to drop").argParser(rate),
    )
    .option("--json", "print command results and events as JSON, one per line")
    .addHelpText(
      "after",
      `
Examples (run each in its own terminal):
  hearsay mesh a 5001                          > set message hello
  hearsay mesh b 5002 localhost 5001           > get message
  echo "set x 1" | hearsay mesh c 5003 localhost 5001 --json

Non-loopback addresses require --key-file, with the same key on every node. To rotate the key, append the new key
to the file, move it to the first line, then remove the old key. Run "keys" on every node after each step.`,
    )
    .action(runNode);
}

function nodeId(text: string): string {
  if (isRobotId(text)) return text;
  throw new InvalidArgumentError(
    'The ID must be 1 to 64 characters long and contain only letters, digits, "_", "." or "-".',
  );
}

async function runNode(
  id: string,
  port: number,
  host: string | undefined,
  bootstrapPort: number | undefined,
  flags: Flags,
): Promise<void> {
  if (host !== undefined && bootstrapPort === undefined)
    throw new UserError(`cannot join through ${host}: missing bootstrap port`, 2);
  const options: MeshOptions = {
    id,
    bind: { host: flags.bind, port },
    peers: host === undefined ? [] : [`${host}:${bootstrapPort}`],
    ...(flags.dir !== undefined && { dir: flags.dir }),
    ...(flags.keyFile !== undefined && { keys: readKeys(flags.keyFile) }),
    ...(flags.loss !== undefined && { faults: { rules: [{ kind: "loss", rate: flags.loss }] } }),
  };
  const mesh = await Mesh.open(options).catch((error: unknown) => {
    throw listenProblem(error, `${flags.bind}:${port}`);
  });
  mesh.on("error", ({ message }) => reportError(message));
  let hasWritten = false;
  mesh.on("change", ({ origin }) => (hasWritten ||= origin === id));
  let prompt: Prompt | undefined;
  let hasNameConflict = false;
  mesh.on("nameConflict", ({ message }) => {
    reportError(message);
    hasNameConflict = true;
    prompt?.close();
  });
  const joined = host === undefined ? undefined : join(mesh, `${host}:${bootstrapPort}`);
  // Scripted commands expect to see the cluster's data, so wait for the initial sync.
  if (!isInteractive(flags)) await joined;
  if (hasNameConflict) return;
  prompt = new Prompt(mesh, flags);
  const removeSignalHandlers = onSignals(() => prompt.close());
  await prompt.ended;
  removeSignalHandlers();
  if (!hasNameConflict && hasWritten && (joined !== undefined || mesh.status().alive > 0))
    await flushWrites(mesh);
  await mesh.close().catch(({ message }: Error) => {
    throw new UserError(`cannot persist pending writes: ${message}`);
  });
}

function isInteractive({ json = false }: Flags): boolean {
  return process.stdin.isTTY && !json;
}

/** Waits for the initial sync and reports an error if the seed peer does not respond. */
async function join(mesh: Mesh, address: string): Promise<void> {
  const signal = AbortSignal.timeout(PEER_TIMEOUT_MS);
  await mesh.joined({ signal }).catch(() => {
    if (signal.aborted && mesh.status().alive === 0)
      reportError(
        `no response from ${address}: check that a node is running there with the same encryption key`,
      );
  });
}

/** Waits until pending writes are on disk or on a peer, so that they outlive the process. */
async function flushWrites(mesh: Mesh): Promise<void> {
  const signal = AbortSignal.timeout(PEER_TIMEOUT_MS);
  await mesh.flush({ signal }).catch(({ message }: Error) => {
    const cause = signal.aborted ? "no peer acknowledged them" : message;
    reportError(`recent writes may be lost: ${cause}`);
  });
}

function reportError(problem: string): void {
  process.stderr.write(`hearsay: ${problem}\n`);
  process.exitCode = 1;
}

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
    this.#lines.on("line", (line) => this.#execute(line));
    mesh.on("peer", ({ kind, id }) => this.#print([`${id} has ${kind}`], { peer: id, kind }));
    if (this.#isInteractive)
      this.#print(
        [`${mesh.id} listening on ${mesh.status().address}; type "help" for commands`],
        null,
      );
  }

  close(): void {
    this.#lines.close();
  }

  #execute(line: string): void {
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
    if (result?.isError === true && !this.#isInteractive) process.exitCode = 1;
    if (result !== undefined) this.#print(result.lines, result.data);
    else if (process.stdin.isTTY) this.#lines.prompt();
  }

  #watch(isOn: boolean): void {
    this.#unwatch?.();
    this.#unwatch = isOn
      ? this.#mesh.on("change", ({ key, value, origin }) => {
          const description = value === undefined ? "deleted" : `= ${formatValue(value)}`;
          this.#print([`${formatKey(key)} ${description} (${origin})`], {
            key,
            value: value ?? null,
            origin,
          });
        })
      : undefined;
  }

  #print(lines: readonly string[], data: unknown): void {
    const text = this.#json
      ? `${stringifyJson(data)}\n`
      : lines.map((line) => `${line}\n`).join("");
    // Overwrite the prompt and any partial input; both are redrawn below the output.
    process.stdout.write(this.#isInteractive ? `\r\u001b[K${text}` : text);
    if (this.#isInteractive) this.#lines.prompt(true);
  }
}
