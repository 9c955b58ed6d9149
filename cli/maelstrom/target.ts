/**
 * Common interface for the system under test, which is either an executable that runs in real time
 * or a module that runs in virtual time.
 *
 * @module
 */
import { AsyncResource } from "node:async_hooks";
import { Console } from "node:console";
import { readFile } from "node:fs/promises";
import Module from "node:module";
import { join } from "node:path";
import { loadProgram } from "../../workbench/node/load_program.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import {
  allowNondeterminism,
  runDeterministicallyAsync,
} from "../../workbench/clock/forbid_nondeterminism.ts";
import { seededRandom } from "../../lib/random.ts";
import { resolveExecutable } from "../../workbench/maelstrom/nodes/executable.ts";
import { connectGlobals } from "../../workbench/maelstrom/nodes/module_globals.ts";
import { fileSink } from "../../workbench/maelstrom/record/message_log.ts";
import { testInRealTime } from "../../workbench/maelstrom/run/real_time.ts";
import {
  type TestResult,
  type TestOptions,
  testInVirtualTime,
} from "../../workbench/maelstrom/run/run_test.ts";
import { fileName } from "../../workbench/maelstrom/store.ts";
import type { NodeProgram } from "../../workbench/node/node.ts";
import { watchForHangs } from "./hang_watch.ts";
import { printable } from "../../ui/terminal/printable.ts";
import { printNotice } from "../../ui/terminal/wrap.ts";

export interface TargetRunOptions extends TestOptions {
  /** Called with each line that a node writes to stderr. */
  readonly log: (node: string, line: string) => void;
  /** Directory for per-node stderr logs. */
  readonly logDirectory?: string;
  /** Called periodically with the virtual time. Not called for real-time runs. */
  readonly progress: (nowNs: number) => void;
}

export interface TargetFlags {
  readonly bin?: string;
  readonly module?: string;
}

export interface Target {
  readonly name: string;
  /** The program loaded from `--module`, or `undefined` when testing an executable. */
  readonly program: NodeProgram | undefined;
  run(options: TargetRunOptions): Promise<TestResult>;
}

/**
 * Creates the system under test from `--bin` or `--module`.
 *
 * @throws UserError if the program is missing or is not a valid node program.
 */
export async function resolveTarget(flags: TargetFlags): Promise<Target> {
  if (flags.module !== undefined) return moduleTarget(flags.module);
  if (flags.bin !== undefined) return programTarget(flags.bin);
  throw new UserError(
    "either --bin FILE (an executable) or --module FILE (a TypeScript module) is required",
    2,
  );
}

async function moduleTarget(file: string): Promise<Target> {
  // Redirect the module's console output to stderr, since stdout is reserved for the report.
  globalThis.console = new Console(process.stderr);
  exemptLoader();
  const loaded = await runDeterministicallyAsync(() => {
    // One import serves every seed. Its numbers must not depend on the first of them, or a later
    // seed could not be repeated alone.
    connectGlobals({ random: seededRandom("import") });
    return loadProgram(file);
  });
  if (!loaded.ok) {
    if (process.env["HEARSAY_DEBUG"] && loaded.cause !== undefined) console.error(loaded.cause);
    throw new UserError(`cannot test ${file}: ${loaded.problem}`, 2);
  }
  const { program } = loaded;
  await warnOfSharedState(file);
  return {
    name: file,
    program,
    async run(options) {
      const logs = new ModuleLogs(options);
      const hangs = watchForHangs(options.plan.nodes);
      try {
        const log = logs.write.bind(logs);
        const acting = hangs.acting.bind(hangs);
        const phase = (name: string): void => {
          hangs.arm(name !== "checking");
          options.watch?.phase?.(name);
        };
        const watch = { ...options.watch, phase };
        return await testInVirtualTime({ ...options, program, log, acting, watch });
      } finally {
        hangs.stop();
        logs.close();
      }
    },
  };
}

/** Lets a TypeScript loader such as tsx read the clock, but not the code that it compiles. */
function exemptLoader(): void {
  // oxlint-disable-next-line typescript/no-deprecated
  const { extensions } = Module.createRequire(import.meta.url);
  if (!(".ts" in extensions)) return;
  Module.registerHooks({
    load: (url, context, next) => allowNondeterminism(() => next(url, context)),
  });
  for (const name of Object.getOwnPropertyNames(extensions)) {
    const load = extensions[name]!;
    extensions[name] = (module, path): unknown => {
      Reflect.set(module, "_compile", AsyncResource.bind(Reflect.get(module, "_compile")));
      return allowNondeterminism((): unknown => load(module, path));
    };
  }
}

/** Matches unindented (module-level) declarations of mutable state. */
const MODULE_STATE_PATTERN =
  /^(?:export\s+)?(?:let|var)\s+(\w+)|^(?:export\s+)?const\s+(\w+)[^=\n]*=\s*(?:new\s+(?:Map|Set|WeakMap|Array)\b|\[\s*\]|\{\s*\})/m;

async function warnOfSharedState(file: string): Promise<void> {
  const [, variable, collection] = MODULE_STATE_PATTERN.exec(await readFile(file, "utf8")) ?? [];
  const name = variable ?? collection;
  if (name === undefined) return;
  printNotice(
    `${printable(file)} declares "${name}" at module level; in a simulation, this variable is shared by all nodes and is not reset when a node is killed`,
  );
}

function programTarget(bin: string): Target {
  // Reject a missing file before a results directory is created for it.
  resolveExecutable(bin);
  return {
    name: bin,
    program: undefined,
    run: (options) => testInRealTime({ ...options, bin }),
  };
}

/** Writes one log file per node in a `--module` test. */
class ModuleLogs {
  readonly #options: Pick<TargetRunOptions, "log" | "logDirectory">;
  readonly #sinks = new Map<string, ReturnType<typeof fileSink>>();

  constructor(options: Pick<TargetRunOptions, "log" | "logDirectory">) {
    this.#options = options;
  }

  write(node: string, line: string): void {
    const { log, logDirectory } = this.#options;
    log(node, line);
    if (logDirectory === undefined) return;
    const open = () => fileSink(join(logDirectory, `${fileName(node)}.log`));
    this.#sinks.getOrInsertComputed(node, open).write(`${line}\n`);
  }

  close(): void {
    for (const sink of this.#sinks.values()) sink.close();
  }
}
