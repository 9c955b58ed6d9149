/**
 * Resolves, reads and compiles the files of a simulated program. This happens synchronously and
 * outside the simulation, so a process cannot tell whether a file was already cached.
 *
 * @module
 */
import fs from "node:fs";
import inspector from "node:inspector";
import Module from "node:module";
import { basename, dirname, extname, join } from "node:path";
import { pathToFileURL } from "node:url";
import vm from "node:vm";
import { stripTypes } from "../../../lib/platform/import_default.ts";
import { currentProcess, outside, type Patches } from "./context.ts";
import { type TransformedModule, transformCommonJs, transformModule } from "./module_transform.ts";
import { packageOf } from "./refusals.ts";
import { patchStackTraces, withSourceMap } from "./source_maps.ts";

export type CompiledFile =
  | { readonly kind: "json"; readonly text: string }
  | { readonly kind: "commonjs"; readonly create: (load: unknown) => Function }
  | ({ readonly kind: "module"; readonly start: Function } & TransformedModule);

/** Matches the files that Node.js cannot run as they are. */
const NEEDS_COMPILER = /\.([cm]?ts|[jt]sx)$/;

const TYPES: Readonly<Record<string, string>> = {
  ".cjs": "commonjs",
  ".cts": "commonjs",
  ".mjs": "module",
  ".mts": "module",
};

/** Compiled files by path. They outlive an installation of the patches, unless they change. */
const FILES = new Map<string, { readonly version: string; readonly file: CompiledFile }>();

/** Results that are reused until the patches are removed. */
const ANSWERS = new Map<string, unknown>();

/** The import that {@linkcode resolveImport} is passing through the resolver of Node.js. */
let query: { readonly parentURL: string; url?: string; error?: unknown } | undefined;

/** Receives the code that {@linkcode loadAsModule} is passing through the load hooks of Node.js. */
let onLoad: ((code: string) => void) | undefined;

/** Gives access to the real module hooks, and keeps simulated processes away from the real loader. */
export function patchModuleFiles(patches: Patches): void {
  const hooks = Module.registerHooks({
    resolve(specifier, context, next) {
      if (query === undefined) {
        refuseSharedModule("import", specifier);
        return next(specifier, context);
      }
      try {
        query.url = next(specifier, { ...context, parentURL: query.parentURL }).url;
      } catch (error) {
        query.error = error;
      }
      // `import.meta.resolve` would hide some errors, and Node.js must not cache the answer.
      throw query;
    },
    load(url, context, next) {
      const receive = onLoad;
      if (receive === undefined) return next(url, context);
      // The user's hooks may load modules of their own.
      onLoad = undefined;
      const { source } = next(url, {
        ...context,
        format: "module",
        conditions: ["node", "import"],
      });
      receive(typeof source === "string" ? source : new TextDecoder().decode(source));
      return { format: "json", source: "null" };
    },
  });
  patchStackTraces(patches);
  patches.route(Module, "_load", (_process, args, real) => {
    refuseSharedModule("require", String(args[0]));
    return outside(() => real(...args));
  });
  patches.onRestore(() => {
    hooks.deregister();
    ANSWERS.clear();
  });
}

/** Returns the URL that `import(specifier)` would load in the module at `parentUrl`. */
export function resolveImport(specifier: string, parentUrl: string): string {
  return remember(`import ${parentUrl} ${specifier}`, () => {
    const asked: typeof query = (query = { parentURL: parentUrl });
    try {
      return import.meta.resolve(specifier);
    } catch (error) {
      if (asked.url === undefined) throw asked.error ?? error;
      return asked.url;
    } finally {
      query = undefined;
    }
  });
}

/** Returns the result of `require.resolve(specifier, options)` in the file `parent`. */
export function resolveRequire(specifier: string, parent: string, options?: object): string {
  return remember(`require ${parent}\0${specifier}\0${JSON.stringify(options)}`, () =>
    Module.createRequire(parent).resolve(specifier, options),
  );
}

export function compileFile(path: string): CompiledFile {
  return remember(`compile ${path}`, () => {
    const source = fs.readFileSync(path, "utf8").replace(/^\uFEFF/, "");
    const type = TYPES[extname(path)] ?? packageType(dirname(path));
    const version = `${type} ${source}`;
    if (FILES.get(path)?.version !== version)
      FILES.set(path, { version, file: compile(path, source, type) });
    return FILES.get(path)!.file;
  });
}

/** Returns the package that defines `value`, if it is a function that occurs in only one. */
export function packageDefining(value: unknown): string | undefined {
  if (typeof value !== "function") return undefined;
  const source = Function.prototype.toString.call(value);
  const paths = [...FILES.keys()].filter((path) => FILES.get(path)!.version.includes(source));
  const names = new Set(paths.map(packageOf));
  return names.size === 1 ? [...names][0] : undefined;
}

function compile(path: string, source: string, declaredType: string | undefined): CompiledFile {
  if (path.endsWith(".json")) return { kind: "json", text: source };
  const [javaScript, type] = NEEDS_COMPILER.test(path)
    ? toJavaScript(path, source, declaredType)
    : [source, declaredType];
  const code = javaScript.replace(/^#!/, "//");
  try {
    if (type !== "module") {
      const header = "function(exports,require,module,__filename,__dirname){";
      const script = `($load$=>${header}\n${transformCommonJs(code)}\n})`;
      const create = evaluate(script, withSourceMap(script, path, code, []), path);
      return { kind: "commonjs", create: create as (load: unknown) => Function };
    }
  } catch (error) {
    // Like Node.js, try a file without a declared type as an ES module next.
    if (type === "commonjs") throw error;
  }
  try {
    const transformed = transformModule(code);
    const script = `(${transformed.code})`;
    const mapped = withSourceMap(script, path, code, transformed.insertions);
    const start = evaluate(script, mapped, pathToFileURL(path).href);
    return { kind: "module", start, ...transformed };
  } catch (error) {
    throw new SyntaxError(`${(error as Error).message} in ${path}`, { cause: error });
  }
}

/**
 * Compiles TypeScript with the loader that the user has registered, such as tsx, or else strips its
 * types. A loader is known to be there only by its changing the source.
 */
function toJavaScript(
  path: string,
  source: string,
  type: string | undefined,
): [code: string, type: string | undefined] {
  const isCompiled = (code: string): boolean => code.replace(/^\uFEFF/, "") !== source;
  if (type === "module") {
    const code = loadAsModule(path);
    if (isCompiled(code)) return [code, type];
  }
  const code = loadAsCommonJs(path);
  return isCompiled(code) ? [code, undefined] : [stripTypes(source), type];
}

/** Returns the code that `import` would evaluate. */
function loadAsModule(path: string): string {
  let result = "";
  onLoad = (code) => (result = code);
  try {
    // The handler for JSON calls the load hooks like any other, but it evaluates nothing.
    // oxlint-disable-next-line typescript/no-deprecated
    Module.createRequire(path).extensions[".json"](new Module(path), path);
  } finally {
    onLoad = undefined;
  }
  return result;
}

/** Returns the code that `require` would evaluate. */
function loadAsCommonJs(path: string): string {
  let result = "";
  const module = Object.assign(new Module(path), { _compile: (code: string) => (result = code) });
  (Reflect.get(module, "load") as Function).call(module, path);
  return result;
}

/** @param mapped The script with its source map, which accounts for the added first line. */
function evaluate(script: string, mapped: string | undefined, filename: string): Function {
  // An `import()` inside `eval` then reaches the hook above, instead of failing in a catchable way.
  const importModuleDynamically = vm.constants.USE_MAIN_CONTEXT_DEFAULT_LOADER;
  // Debuggers mishandle a line offset, so for them the added line joins the first one.
  const code = mapped ?? (inspector.url() === undefined ? script : script.replace("\n", ""));
  const options = { filename, lineOffset: code === script ? -1 : 0, importModuleDynamically };
  return new vm.Script(code, options).runInThisContext() as Function;
}

/** Returns the `type` field of the nearest package.json. */
function packageType(directory: string): string | undefined {
  return remember(`type ${directory}`, () => {
    if (basename(directory) === "node_modules") return undefined;
    const path = join(directory, "package.json");
    if (fs.existsSync(path))
      return (JSON.parse(fs.readFileSync(path, "utf8").trim()) as { type?: string }).type;
    return dirname(directory) === directory ? undefined : packageType(dirname(directory));
  });
}

function remember<T>(key: string, compute: () => T): T {
  return ANSWERS.getOrInsertComputed(key, () => outside(compute)) as T;
}

function refuseSharedModule(call: string, specifier: string): void {
  const process = currentProcess();
  if (process === undefined || Module.isBuiltin(specifier)) return;
  throw process.escape(
    `${call}("${specifier}") through the real module loader is not simulated, because all hosts ` +
      "would share the module; in a test, use sim.import(), and in a program, avoid eval",
  );
}
