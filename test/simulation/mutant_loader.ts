/**
 * Loads a mutated simulator without writing files. Module hooks apply a mutant's edits to any
 * module whose URL ends in `?mutant=NAME`. The hooks add the same suffix to that module's project
 * imports. Each mutant thus gets its own modules, so several mutants can run in one thread.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { registerHooks } from "node:module";
import { fileURLToPath } from "node:url";

import type { Simulate } from "../../lab/sweep/trial.ts";
import { applyEdit, type Edit } from "./mutants/mutant.ts";

const ROOT = new URL("../../", import.meta.url).href;
const QUERY = "?mutant=";

/**
 * Directories reloaded for each mutant. Generated code is excluded because it is large and never
 * mutated.
 */
const DIRECTORIES = [
  "robots/",
  "coordinator/",
  "redis/",
  "results/",
  "lib/",
  "mesh/",
  "crdt/",
  "lab/",
  "workbench/",
  "apps/",
  "test/simulation/",
  "test/mesh/dots/model/",
];

/** The `code` of the error for a mutant that could not be loaded, and so has not been tested. */
export const MUTANT_LOAD_ERROR = "ERR_MUTANT_LOAD";

export class MutantLoader {
  /** The edits that have yet to be applied, by the name of their mutant. */
  readonly #pending = new Map<string, readonly Edit[]>();

  constructor() {
    registerHooks({
      resolve: (specifier, context, next) => {
        const resolved = next(specifier, context);
        const queryAt = context.parentURL?.indexOf(QUERY) ?? -1;
        if (
          queryAt < 0 ||
          !DIRECTORIES.some((directory) => resolved.url.startsWith(ROOT + directory))
        )
          return resolved;
        return { ...resolved, url: resolved.url + context.parentURL!.slice(queryAt) };
      },
      load: (url, context, next) => {
        const queryAt = url.indexOf(QUERY);
        const edits =
          queryAt < 0 ? [] : this.#takeEdits(url.slice(queryAt + QUERY.length), url, queryAt);
        if (edits.length === 0) return next(url, context);
        const source = readFileSync(fileURLToPath(url.slice(0, queryAt)), "utf8");
        return {
          format: "module-typescript",
          source: applyEdits(source, edits),
          shortCircuit: true,
        };
      },
    });
  }

  /**
   * Loads the simulator with `edits` applied.
   *
   * @param name Must be unique in this thread, because modules are cached by URL.
   */
  async load(name: string, edits: readonly Edit[]): Promise<Simulate> {
    const file = "lab/simulator/simulate.ts";
    return (await this.import<{ simulate: Simulate }>(file, name, edits)).simulate;
  }

  /**
   * Like {@linkcode load}, but for any module. `file` is relative to the project root.
   *
   * @throws Error with the code {@linkcode MUTANT_LOAD_ERROR} unless the module loads with every
   *   edit applied. An edit of a file that would only be imported later is rejected too, because
   *   a failure to apply it during the test would look like the effect of the bug.
   */
  async import<Module>(file: string, name: string, edits: readonly Edit[]): Promise<Module> {
    try {
      if (this.#pending.has(name)) throw new Error("the name is already in use");
      this.#pending.set(name, edits);
      const module = (await import(ROOT + file + QUERY + name)) as Module;
      const [unused] = this.#pending.get(name)!;
      if (unused !== undefined) throw new Error(`importing ${file} did not reload ${unused.file}`);
      return module;
    } catch (cause) {
      const error = new Error(`cannot load mutant ${name}: ${(cause as Error).message}`, { cause });
      throw Object.assign(error, { code: MUTANT_LOAD_ERROR });
    }
  }

  #takeEdits(name: string, url: string, queryAt: number): readonly Edit[] {
    const file = url.slice(ROOT.length, queryAt);
    const edits = this.#pending.get(name) ?? [];
    this.#pending.set(
      name,
      edits.filter((edit) => edit.file !== file),
    );
    return edits.filter((edit) => edit.file === file);
  }
}

function applyEdits(source: string, edits: readonly Edit[]): string {
  return edits.reduce((text, edit) => applyEdit(text, edit), source);
}
