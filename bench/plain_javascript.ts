/**
 * Writes a plain JavaScript copy of the TypeScript sources. The copy is the baseline for the
 * startup benchmark.
 *
 * @module
 */
import {
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { stripTypeScriptTypes } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";

const ROOT = join(import.meta.dirname, "..");

const IMPORT = /(from\s+"|import\(")(\.{1,2}\/[^"]*)\.ts"/g;

export interface PlainProgram {
  /** Path of the robot entry point. */
  readonly path: string;
  readonly remove: () => void;
}

export function writePlainJavascript(): PlainProgram {
  const directory = mkdtempSync(join(tmpdir(), "hearsay-bench-"));
  const remove = (): void => rmSync(directory, { recursive: true, force: true });
  process.once("exit", remove);
  withoutWarnings(() => {
    for (const path of globSync("{robots,lib}/**/*.ts", { cwd: ROOT })) {
      const source = readFileSync(join(ROOT, path), "utf8");
      const code = stripTypeScriptTypes(source).replaceAll(IMPORT, '$1$2.js"');
      write(join(directory, path.replace(/\.ts$/, ".js")), code);
    }
  });
  for (const wire of globSync("proto/gen/*.js", { cwd: ROOT }))
    write(join(directory, wire), readFileSync(join(ROOT, wire), "utf8"));
  write(join(directory, "package.json"), '{ "type": "module" }\n');
  symlinkSync(join(ROOT, "node_modules"), join(directory, "node_modules"));
  return { path: join(directory, "robots/main.js"), remove };
}

function write(path: string, content: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
}

/** Suppresses the warning that type stripping is experimental. */
function withoutWarnings(work: () => void): void {
  const listeners = process.listeners("warning");
  process.removeAllListeners("warning");
  work();
  // Node emits warnings asynchronously, so wait one event loop turn before restoring the listeners.
  setImmediate(() => {
    for (const listener of listeners) process.on("warning", listener);
  });
}
