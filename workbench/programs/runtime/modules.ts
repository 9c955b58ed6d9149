/**
 * Gives each simulated process its own instance of every module, for CommonJS and ES modules.
 *
 * @module
 */
import fs from "node:fs";
import Module from "node:module";
import { dirname, extname, isAbsolute } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import {
  isCompiledByLoader,
  loaderAdvice,
  unwrapExports,
} from "../../../lib/platform/import_default.ts";
import { diskPath } from "../../cluster/simulated_directories.ts";
import { type ProgramProcess, outside, type Patches } from "./context.ts";
import { compileFile, patchModuleFiles, resolveImport, resolveRequire } from "./module_files.ts";
import type { ImportEntry, TransformedModule } from "./module_transform.ts";
import { builtinOf } from "./shared_state.ts";

type Namespace = Record<string, unknown>;

/** An exported variable, and the setters of the variables that import it. */
interface Binding {
  readonly get: () => unknown;
  readonly setters: ((value: unknown) => void)[];
  isInitialized: boolean;
}

const IMPLIED_JSON = "implied-json";

/** Imports a module into `process`, like `import(specifier)` in the module at `parentUrl`. */
export function importModule(
  process: ProgramProcess,
  specifier: string,
  parentUrl: string,
  isMain = false,
): Promise<Namespace> {
  return process.local(createLoader).import(specifier, parentUrl, undefined, isMain);
}

export function patchModules(patches: Patches): void {
  patchModuleFiles(patches);
  patches.route(Module, "createRequire", (process, [from], real) => {
    outside(() => real(from));
    const path = String(from).startsWith("file:") ? fileURLToPath(String(from)) : String(from);
    return process.local(createLoader).createRequire(new Module(path));
  });
  patches.localize(Module, "_cache", (process) => process.local(createLoader).cache);
  // The cache would be written to the real disk. Callers must expect it to be disabled anyway.
  patches.route(Module, "enableCompileCache", () => ({
    status: Module.constants.compileCacheStatus.DISABLED,
  }));
  patches.refuse(Module, "module", ["register", "registerHooks", "runMain"]);
  patches.refuse(Module.prototype, "Module.prototype", ["load", "_compile"]);
  patches.route(process, "dlopen", (process, [, path]) => {
    throw denyAddon(process, String(path));
  });
}

/** Returns the error for an addon that cannot be loaded. Many packages then use JavaScript. */
function denyAddon(process: ProgramProcess, path: string): Error {
  const message = `cannot load ${path}: native addons are not simulated`;
  process.noteProbe(`the native addon ${path.replace(/.*node_modules[/\\]/, "")}`);
  return process.deny(Object.assign(new Error(message), { code: "ERR_DLOPEN_FAILED" }), message);
}

/** Marks the error of a module that cannot be found, parsed or linked: the input is unusable. */
function denyModule(process: ProgramProcess, error: unknown, file: string): unknown {
  // The first mark is that of the file which has the problem, rather than of one that imports it.
  if (!(error instanceof Error) || process.run.refusals.has(error.message)) return error;
  const path = file.startsWith("file:") ? fileURLToPath(file) : file;
  const advice = outside(() => loaderAdvice(path));
  // A compiler may announce its errors on the first line, and list them below.
  const [problem] = error.message.replace(/:\n/, ": ").split("\n", 1);
  const reason = outside(() => fs.existsSync(path)) ? problem + advice : "the file does not exist";
  return process.deny(error, `cannot load ${path}: ${reason}`);
}

/** TypeScript loaders import a JSON file without an attribute, and export each of its keys. */
function impliedType(url: string, parentUrl: string): string | undefined {
  return url.endsWith(".json") && isCompiledByLoader(parentUrl) ? IMPLIED_JSON : undefined;
}

function createLoader(process: ProgramProcess): Loader {
  return new Loader(process);
}

/** The modules of one process. */
class Loader {
  readonly cache = Object.create(null) as Record<string, NodeJS.Module | undefined>;
  readonly #process: ProgramProcess;
  readonly #instances = new Map<string, Instance>();
  #mainUrl: string | undefined;
  #main: NodeJS.Module | undefined;

  constructor(process: ProgramProcess) {
    this.#process = process;
  }

  async import(specifier: string, parentUrl: string, type: unknown, isMain = false) {
    const url = this.#resolve(specifier, parentUrl, () => resolveImport(specifier, parentUrl));
    if (isMain) this.#mainUrl = url;
    const instance = this.#link(url, type ?? impliedType(url, parentUrl));
    // Only a CommonJS entry point runs outside a microtask, which decides when `nextTick` fires.
    if (!isMain || instance.source !== undefined) await Promise.resolve();
    await instance.evaluate();
    // Like tsx, hide that a loader has turned the file into CommonJS.
    const isConverted = instance.source === undefined && isCompiledByLoader(url);
    return isConverted ? unwrapExports(instance.namespace()) : instance.namespace();
  }

  createRequire(module: Module): (specifier: string) => unknown {
    const path = (module.filename ||= module.id);
    const resolve = (specifier: string, options?: object) =>
      this.#resolve(specifier, path, () => resolveRequire(specifier, path, options));
    resolve.paths = (specifier: string) =>
      outside(() => Module.createRequire(path).resolve.paths(specifier));
    const require = (specifier: string): unknown =>
      Module.isBuiltin(specifier)
        ? builtinOf(this.#process, specifier)
        : this.#require(resolve(specifier), module);
    const refuse = (): never => {
      throw this.#process.escape("changing require.extensions is not simulated");
    };
    const extensions = new Proxy({ ".js": refuse, ".json": refuse }, { defineProperty: refuse });
    return Object.assign(require, { resolve, extensions, cache: this.cache, main: this.#main });
  }

  /** Calls `resolve`, which sees only real files, and refuses to overlook a simulated one. */
  #resolve(specifier: string, parent: string, resolve: () => string): string {
    try {
      return resolve();
    } catch (error) {
      const base = parent.startsWith("file:") ? parent : `file://${diskPath(parent)}`;
      const path = isAbsolute(specifier)
        ? diskPath(specifier)
        : URL.parse(specifier, base)?.pathname;
      const files = this.#process.host.disk.directories.files();
      if (!files.some(([name]) => name === path || name.startsWith(`${path}.`)))
        throw denyModule(this.#process, error, parent);
      throw this.#process.escape(`loading ${path} from the simulated disk is not simulated`);
    }
  }

  #compile(path: string) {
    if (path.endsWith(".node")) throw denyAddon(this.#process, path);
    try {
      return compileFile(path);
    } catch (error) {
      throw denyModule(this.#process, error, path);
    }
  }

  #require(path: string, parent?: Module): unknown {
    if (Module.isBuiltin(path)) return builtinOf(this.#process, path);
    const cached = this.cache[path];
    if (cached !== undefined) return cached.exports;
    const file = this.#compile(path);
    const module = (this.cache[path] = new Module(path, parent));
    module.filename = path;
    module.paths = (Reflect.get(Module, "_nodeModulePaths") as Function)(module.path) as string[];
    if (parent === undefined && pathToFileURL(path).href === this.#mainUrl)
      this.#main = Object.assign(module, { id: ".", parent: null });
    const require = (module.require = this.createRequire(module));
    try {
      if (file.kind === "json") module.exports = JSON.parse(file.text);
      else if (file.kind === "module") module.exports = this.#requireModule(path);
      else {
        const exports: unknown = module.exports;
        const load = this.#dynamicImport(() => pathToFileURL(path).href);
        file.create(load).call(exports, exports, require, module, path, module.path);
      }
    } catch (error) {
      delete this.cache[path];
      throw error;
    }
    module.loaded = true;
    return module.exports;
  }

  #requireModule(path: string): unknown {
    const instance = this.#link(pathToFileURL(path).href, undefined);
    const graph = new Set([instance]);
    for (const each of graph) for (const dependency of each.dependencies) graph.add(dependency);
    if (graph.values().some(({ source }) => source?.isAsync)) {
      const message = `require() cannot be used on an ESM graph with top-level await: ${path}`;
      throw Object.assign(new Error(message), { code: "ERR_REQUIRE_ASYNC_MODULE" });
    }
    void instance.evaluate();
    const namespace = instance.namespace();
    if ("module.exports" in namespace) return namespace["module.exports"];
    if (!("default" in namespace) || "__esModule" in namespace) return namespace;
    const __esModule = { value: true, enumerable: true };
    return Object.create(null, { __esModule, ...Object.getOwnPropertyDescriptors(namespace) });
  }

  #dynamicImport(parentUrl: () => string) {
    return (specifier: unknown, options?: ImportCallOptions) =>
      this.import(String(specifier), parentUrl(), options?.with?.["type"]);
  }

  /** Instantiates a module and its dependencies, and connects their imports to the exports. */
  #link(url: string, type: unknown): Instance {
    const created: Instance[] = [];
    let linking = url;
    try {
      const instance = this.#instantiate(url, type, created);
      for (const each of created) {
        linking = each.url;
        each.link();
      }
      return instance;
    } catch (error) {
      for (const each of created) this.#instances.delete(each.url);
      throw denyModule(this.#process, error, linking);
    }
  }

  #instantiate(url: string, type: unknown, created: Instance[]): Instance {
    if (!/^(file|node):/.test(url)) throw this.#process.escape(`import("${url}") is not simulated`);
    if (/\.json($|[?#])/.test(url) !== (type === "json" || type === IMPLIED_JSON)) {
      const code = `ERR_IMPORT_ATTRIBUTE_${type === "json" ? "TYPE_INCOMPATIBLE" : "MISSING"}`;
      const message = `Module "${url}" needs "type: json" if and only if it is a JSON file`;
      throw Object.assign(new TypeError(message), { code });
    }
    const known = this.#instances.get(url);
    if (known !== undefined) return known;
    const instance = new Instance(url);
    this.#instances.set(url, instance);
    created.push(instance);
    const filename = url.startsWith("node:") ? url : fileURLToPath(url);
    const file = filename === url ? undefined : this.#compile(filename);
    if (file !== undefined && !/^(\.[cm]?[jt]s|\.[jt]sx|\.json)?$/.test(extname(filename))) {
      const message = `Unknown file extension "${extname(filename)}" for ${filename}`;
      throw Object.assign(new TypeError(message), { code: "ERR_UNKNOWN_FILE_EXTENSION" });
    }
    if (file?.kind !== "module") {
      instance.wrap(() => (file ? this.#require(filename) : builtinOf(this.#process, url)), type);
      return instance;
    }
    const resolve = (specifier: string): string => {
      try {
        return resolveImport(specifier, url);
      } catch (error) {
        // The file need not exist.
        return (error as { url?: string }).url ?? resolveImport(specifier, url);
      }
    };
    const main = url === this.#mainUrl;
    const meta = { __proto__: null, dirname: dirname(filename), filename, main, resolve, url };
    instance.start(
      file,
      this.#dynamicImport(() => url),
      meta,
    );
    for (const { specifier, type: wanted } of file.requests) {
      const dependency = this.#resolve(specifier, url, () => resolveImport(specifier, url));
      instance.dependencies.push(
        this.#instantiate(dependency, wanted ?? impliedType(dependency, url), created),
      );
    }
    return instance;
  }
}

/** An ES module in one process, or the ES view of a CommonJS, JSON or built-in module. */
class Instance {
  readonly url: string;
  readonly dependencies: Instance[] = [];
  source: TransformedModule | undefined;
  #run!: () => unknown;
  #setters: Binding["setters"] = [];
  #variables: Binding[] = [];
  /** The exports of a wrapped module, and the namespace under the key `undefined`. */
  readonly #constants = new Map<string | undefined, Binding>();
  /** Actions that wait for a wrapped module, whose names are known only after it has run. */
  #waiting: (() => void)[] | undefined;
  #namespace: Namespace | undefined;
  #outcome: { promise?: Promise<void> | undefined; error?: unknown } | undefined;

  constructor(url: string) {
    this.url = url;
    this.#constants.set(
      undefined,
      constant(() => this.namespace()),
    );
  }

  start(file: TransformedModule & { start: Function }, load: unknown, meta: unknown): void {
    const link = (setters: Binding["setters"], getters: Binding["get"][]): void => {
      this.#setters = setters;
      this.#variables = getters.map((get) => ({ get, setters: [], isInitialized: false }));
    };
    const set = (result: unknown, ...indexes: readonly number[]): unknown => {
      for (const index of indexes) publish(this.#variables[index]!);
      return result;
    };
    const steps = file.start.call(undefined, link, set, load, meta) as Generator;
    steps.next();
    set(undefined, ...file.hoisted);
    this.source = file;
    this.#run = () => steps.next();
  }

  wrap(load: () => unknown, type: unknown): void {
    this.#waiting = [];
    this.#run = () => {
      const exports = load();
      for (const name of type === "json" ? [] : Object.keys(Object(exports) as object))
        this.#constants.set(
          name,
          constant(() => (exports as Namespace)[name]),
        );
      this.#constants.set(
        "default",
        constant(() => exports),
      );
      const waiting = this.#waiting!;
      this.#waiting = undefined;
      for (const action of waiting) action();
    };
    if (this.url.startsWith("node:")) void this.evaluate();
  }

  link(): void {
    for (const [index, entry] of this.source?.imports.entries() ?? [])
      this.#bind(entry, this.#setters[index]);
    for (const entry of this.source?.exports.values() ?? [])
      if (typeof entry !== "number") this.#bind(entry);
  }

  /** Evaluates the module once. Returns a promise only while top-level `await` delays it. */
  evaluate(): Promise<void> | undefined {
    if (this.#outcome && "error" in this.#outcome) throw this.#outcome.error;
    if (this.#outcome) return this.#outcome.promise;
    const outcome: { promise?: Promise<void> | undefined; error?: unknown } = (this.#outcome = {});
    try {
      const pending = this.dependencies.flatMap((dependency) => dependency.evaluate() ?? []);
      const result = pending.length > 0 ? Promise.all(pending).then(this.#run) : this.#run();
      if (result instanceof Promise)
        outcome.promise = result.then(() => (outcome.promise = undefined));
      return outcome.promise;
    } catch (error) {
      throw (outcome.error = error);
    }
  }

  namespace(): Namespace {
    if (this.#namespace !== undefined) return this.#namespace;
    const namespace = Object.create(null, {
      [Symbol.toStringTag]: { value: "Module" },
    }) as Namespace;
    const fill = (): void => {
      const graph = new Set<Instance>([this]);
      for (const { source, dependencies } of graph)
        for (const request of source?.stars ?? []) graph.add(dependencies[request]!);
      const late = graph.values().find((each) => each.#waiting !== undefined);
      if (late !== undefined) return void late.#waiting!.push(fill);
      const names = [...graph].flatMap((each) => [
        ...(each.source?.exports ?? each.#constants).keys(),
      ]);
      for (const name of new Set(names.filter((each) => each !== undefined).sort())) {
        let found = this.#find(name);
        // An export that comes from a wrapped module has no binding until that module has run.
        const get = (): unknown => {
          if (found instanceof Instance) found = this.#find(name);
          return found instanceof Instance ? undefined : found?.get();
        };
        if (found) Object.defineProperty(namespace, name, { get, enumerable: true });
      }
      Object.preventExtensions(namespace);
    };
    this.#namespace = namespace;
    fill();
    return namespace;
  }

  #bind(entry: ImportEntry, setter?: (value: unknown) => void): void {
    const found = this.dependencies[entry.request]!.#find(entry.name);
    if (found === undefined) {
      const { specifier } = this.source!.requests[entry.request]!;
      throw new SyntaxError(
        `The requested module '${specifier}' does not provide an export named '${entry.name}'`,
      );
    }
    if (found instanceof Instance) found.#waiting!.push(() => this.#bind(entry, setter));
    else if (setter !== undefined) {
      found.setters.push(setter);
      if (found.isInitialized) setter(found.get());
    }
  }

  /** Returns the binding of an export, or a wrapped module that has to run before it is known. */
  #find(name: string | undefined, seen: string[] = []): Binding | Instance | undefined {
    if (name === undefined) return this.#constants.get(name);
    if (this.source === undefined) return this.#waiting ? this : this.#constants.get(name);
    const entry = this.source.exports.get(name);
    if (typeof entry === "number") return this.#variables[entry];
    if (seen.includes(`${this.url} ${name}`)) return undefined;
    seen.push(`${this.url} ${name}`);
    if (entry !== undefined) return this.dependencies[entry.request]!.#find(entry.name, seen);
    const stars = name === "default" ? [] : this.source.stars;
    const found = new Set(
      stars.flatMap((star) => this.dependencies[star]!.#find(name, seen) ?? []),
    );
    const bindings = [...found].filter((each) => "get" in each);
    // A name that two modules provide through `export *` is ambiguous, and is left out.
    return bindings.length > 1 ? undefined : (bindings[0] ?? [...found][0]);
  }
}

/** Creates a binding whose value is read once, on first use, because getters can have effects. */
function constant(read: () => unknown): Binding {
  let known: [unknown] | undefined;
  return { get: () => (known ??= [read()])[0], setters: [], isInitialized: true };
}

function publish(binding: Binding): void {
  try {
    const value = binding.get();
    binding.isInitialized = true;
    for (const setter of binding.setters) setter(value);
  } catch {
    // The assignment was to a variable that shadows the export, which does not exist yet.
  }
}
