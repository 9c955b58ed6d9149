/**
 * `hearsay mesh ID PORT`: a node of a mesh on the command line, to type at or to send lines to.
 *
 * @module
 */
import { createInterface, type Interface } from "node:readline";
import { Command, InvalidArgumentError, Option } from "commander";
import { isRobotId } from "../../robots/engine/ids.ts";
import { stringifyJson } from "../../robots/engine/json.ts";
import { Mesh } from "../../robots/mesh/mesh.ts";
import type { MeshOptions } from "../../robots/mesh/mesh_options.ts";
import { DeadlineExceeded, withDeadline } from "../../robots/platform/deadline.ts";
import { UserError } from "../../robots/platform/user_error.ts";
import { readKeys } from "../shared/key_file.ts";
import { listenProblem } from "../shared/listen_problem.ts";
import { answerTo, completionsOf, keyText, textOf } from "./shell.ts";
import { onSignals } from "../shared/signals.ts";
import { PORT_MAX, rate, wholeNumber } from "../shared/values.ts";

/** For another node to answer, which takes milliseconds where there is one. */
const ANSWER_MS_MAX = 5000;

interface Flags {
  readonly bind: string;
  readonly dir?: string;
  readonly keyFile?: string;
  readonly loss?: number;
  readonly json?: boolean;
}

export function meshCommand(): Command {
  const port = wholeNumber(0, PORT_MAX);
  return new Command("mesh")
    .description("Join a mesh of nodes that share keys, and type at it.")
    .argument("<id>", "the name of this node", nodeId)
    .argument("<port>", "its UDP port", port)
    .argument("[bootstrap-host]", "where another node is")
    .argument("[bootstrap-port]", "its port", port)
    .addOption(new Option("--bind <host>", "address to listen at").default("127.0.0.1"))
    .addOption(new Option("--dir <folder>", "keep the state there (default: in memory)"))
    .addOption(new Option("--key-file <file>", "encrypt with the key in this file, one a line"))
    .addOption(new Option("--loss <rate>", "lose this share of all datagrams").argParser(rate))
    .option("--json", "print a line of JSON for each answer and each event")
    .addHelpText(
      "after",
      `
Examples, in two terminals:
  hearsay mesh a 5001                          > set greeting hello
  hearsay mesh b 5002 localhost 5001           > get greeting
  echo "set x 1" | hearsay mesh c 5003 localhost 5001 --json

Any address but loopback needs --key-file: the same key at every node. To change it while they run, add the new
one as the last line and type keys at every node; make it the first line there; then remove the old one.`,
    )
    .action(perform);
}

function nodeId(text: string): string {
  if (isRobotId(text)) return text;
  throw new InvalidArgumentError('A name must be 1 to 64 letters, digits, "_", "." or "-".');
}

async function perform(
  id: string,
  port: number,
  host: string | undefined,
  bootstrapPort: number | undefined,
  flags: Flags,
): Promise<void> {
  if (host !== undefined && bootstrapPort === undefined)
    throw new UserError(`cannot join through ${host} because its port is missing`, 2);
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
  let hasWritten = false;
  mesh.on("change", ({ by }) => (hasWritten ||= by === id));
  let prompt: Prompt | undefined;
  let isOver = false;
  mesh.on("ended", ({ message }) => {
    complain(message);
    isOver = true;
    prompt?.close();
  });
  const joined = host === undefined ? undefined : join(mesh, `${host}:${bootstrapPort}`);
  // Lines that come from a program are about what the others hold.
  if (!isTyped(flags)) await joined;
  if (isOver) return;
  prompt = new Prompt(mesh, flags);
  const forget = onSignals(() => prompt.close());
  await prompt.ended;
  forget();
  if (!isOver && hasWritten && (joined !== undefined || mesh.status().alive > 0))
    await handOn(mesh);
  await mesh.close();
}

function isTyped({ json = false }: Flags): boolean {
  return process.stdin.isTTY && !json;
}

/** Waits until the mesh is joined, or says that nobody answers. */
async function join(mesh: Mesh, address: string): Promise<void> {
  await withDeadline(mesh.joined(), ANSWER_MS_MAX, "joining").catch((error: unknown) => {
    if (error instanceof DeadlineExceeded && mesh.status().alive === 0)
      complain(`nobody answers at ${address}: is a node there, with the same key?`);
  });
}

/** What was written last may be on its way. */
async function handOn(mesh: Mesh): Promise<void> {
  await withDeadline(mesh.flush(), ANSWER_MS_MAX, "flush").catch(() =>
    complain("what was written last may be lost: no other node has confirmed it"),
  );
}

function complain(problem: string): void {
  process.stderr.write(`hearsay: ${problem}\n`);
  process.exitCode = 1;
}

/** Reads lines and prints what comes of them; changes appear above the line that is being typed. */
class Prompt {
  readonly ended: Promise<void>;
  readonly #mesh: Mesh;
  readonly #json: boolean;
  readonly #keyFile: string | undefined;
  /** By somebody at a terminal. */
  readonly #isTyped: boolean;
  readonly #lines: Interface;
  #unwatch: (() => void) | undefined;

  constructor(mesh: Mesh, flags: Flags) {
    this.#mesh = mesh;
    this.#json = flags.json ?? false;
    this.#keyFile = flags.keyFile;
    this.#isTyped = isTyped(flags);
    this.#lines = createInterface({
      input: process.stdin,
      output: this.#isTyped ? process.stdout : undefined,
      prompt: `${mesh.id}> `,
      completer: (line: string) => [completionsOf(line), line],
    });
    this.ended = new Promise((resolve) => this.#lines.on("close", resolve));
    this.#lines.on("line", (line) => this.#perform(line));
    mesh.on("peer", ({ kind, id }) => this.#show([`${id} has ${kind}`], { peer: id, kind }));
    if (this.#isTyped)
      this.#show([`${mesh.id} listens at ${mesh.status().address}; help shows what to type`], null);
  }

  close(): void {
    this.#lines.close();
  }

  #perform(line: string): void {
    if (line.trim() === "quit" || line.trim() === "exit") {
      this.close();
      return;
    }
    const answer = answerTo(line, {
      mesh: this.#mesh,
      cutOff: (ids) => this.#mesh.cutOff(ids),
      watch: (isOn) => this.#watch(isOn),
      keyFile: this.#keyFile,
    });
    if (answer?.isRefused === true && !this.#isTyped) process.exitCode = 1;
    if (answer !== undefined) this.#show(answer.lines, answer.data);
    else if (process.stdin.isTTY) this.#lines.prompt();
  }

  #watch(isOn: boolean): void {
    this.#unwatch?.();
    this.#unwatch = isOn
      ? this.#mesh.on("change", ({ key, value, by }) => {
          const what = value === undefined ? "deleted" : `= ${textOf(value)}`;
          this.#show([`${keyText(key)} ${what} (${by})`], { key, value: value ?? null, by });
        })
      : undefined;
  }

  #show(lines: readonly string[], data: unknown): void {
    const text = this.#json
      ? `${stringifyJson(data)}\n`
      : lines.map((line) => `${line}\n`).join("");
    // Over the prompt and what is typed there; both come again below.
    process.stdout.write(this.#isTyped ? `\r\u001b[K${text}` : text);
    if (this.#isTyped) this.#lines.prompt(true);
  }
}
