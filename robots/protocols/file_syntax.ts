/**
 * Checks the syntax of a protocol's file and turns it into the body of a function. The commands and the
 * playground share these rules, so this module must not depend on Node.js.
 *
 * The body reads the namespaces of other files from `__files`, and that of the built-in protocols from
 * `__builtIns`. file_globals.ts provides these variables, `__sharedClasses`, and the two functions of robot_copies.ts.
 *
 * @module
 */
import {
  type AnyNode,
  type ExportAllDeclaration,
  type ExportDefaultDeclaration,
  type ExportNamedDeclaration,
  type Identifier,
  type ImportDeclaration,
  type Literal,
  parse,
  type Program,
} from "acorn";
import { type LocatedProblem, problemAt } from "./choice.ts";
import { formatList, quote } from "../../lib/format.ts";
import * as entryPoint from "./mod.ts";
import { ANY_CLASS, type ParsedFile } from "./shared_classes.ts";
import { namesIn, pathOf, type Place, placesIn } from "./syntax_tree.ts";

/** A variable that a file exports or imports. */
export interface ExportedBinding {
  /** Identifies the variable among all files, however often it is renamed or exported again. */
  readonly origin: string;
  /** Whether its file may assign to it, so that an importer cannot keep a copy of its value. */
  readonly isLive: boolean;
  /** Its name in the file that declares it, unless it is frozen. */
  readonly variable?: string | undefined;
}

/** A file that has been loaded for an import. */
export interface ResolvedImport {
  /** Its position in `__files`. */
  readonly index: number;
  readonly exports: ReadonlyMap<string, ExportedBinding>;
}

export interface TranslationInput {
  /** The file's path, which no other file of the protocol has. */
  readonly name: string;
  /** The file as its author wrote it. */
  readonly text: string;
  /** The same without types, on the same lines. */
  readonly javaScript: string;
  /** Whether the body returns only the default export, instead of an object with all exports. */
  readonly isMain: boolean;
  /** Loads the file at a relative path. @throws Error with the reason, or a `ProtocolLoadError`. */
  readonly resolve: (specifier: string) => ResolvedImport;
}

/** A problem in a protocol's file, whose message already says where it is. */
export class ProtocolLoadError extends Error {}

const BUILT_INS_SPECIFIER = "hearsay/protocol";

/** The variable that replaces `export default`. */
const DEFAULT_EXPORT = "__default";

/** The variables that translated code uses, which a file's own would hide or collide with. */
const RESERVED_NAMES = [
  DEFAULT_EXPORT,
  "__files",
  "__builtIns",
  "__copySource",
  "__linkCopy",
  "__sharedClasses",
];

/** An error that may have a position, as those of acorn do. */
interface LocatedError extends Error {
  readonly loc?: { readonly line: number };
}

/** A binding with the expression that reads it. */
interface Reference extends ExportedBinding {
  readonly code: string;
}

/** The exports of another module, and the expression for its namespace. */
interface Namespace {
  readonly specifier: string;
  readonly code: string;
  readonly exports: ReadonlyMap<string, ExportedBinding>;
}

type Edit = { start: number; end: number; text: string };

type ModuleRequest = ImportDeclaration | ExportNamedDeclaration | ExportAllDeclaration;

/** Describes an error from stripping types or from a {@linkcode Translation}, with its line. */
export function describeLoadError(error: unknown, path: string): LocatedProblem {
  if (error instanceof ProtocolLoadError) return { text: error.message };
  const { message, stack = "", loc } = error as LocatedError;
  // In Node.js, the stack of a TypeScript syntax error starts with the line number.
  const line = loc?.line ?? /^:(\d+)\n/.exec(stack)?.[1];
  const problem = message.split("\n", 1)[0]!.replace(/\.? \(\d+:\d+\)$/, "");
  return line === undefined ? { text: problem } : problemAt(problem, path, Number(line));
}

/** Replaces a module's imports with variables and its exports with a return statement, on the same lines. */
export class Translation implements ParsedFile {
  readonly places: readonly Place[];
  readonly stateful: string[];
  readonly exports = new Map<string, Reference>();
  readonly #input: TranslationInput;
  readonly #script: string;
  readonly #edits: Edit[] = [];
  /** The edits of shared_classes.ts, which enclose those at the same offset. */
  readonly #insertions: Edit[] = [];
  /** The names that are assigned anywhere, except for those of top-level constants. */
  readonly #assigned = new Set<string>();
  readonly #imports = new Map<string, Reference>();
  /** Maps each export of the file's own to the name of its variable. */
  readonly #locals = new Map<string, string>();
  /** The sources of `export *`. */
  readonly #stars: Namespace[] = [];
  /** The variable in `export default name`, if any. */
  #defaultVariable: string | undefined;
  readonly #result: string;

  /** @throws Error for {@linkcode describeLoadError}. */
  constructor(input: TranslationInput) {
    this.#input = input;
    this.#script = input.javaScript.replace(/^#!/, "//");
    const options = { ecmaVersion: "latest", sourceType: "module", locations: true } as const;
    const program = parse(this.#script, options);
    this.places = placesIn(program);
    for (const { node } of this.places) this.#visit(node);
    this.stateful = [...this.#assigned];
    // A live import is slow, so an inner variable with the name of a constant must not cause one.
    for (const name of program.body.flatMap(constantsIn)) this.#assigned.delete(name);
    for (const node of program.body) this.#translateStatement(node);
    this.#completeExports();
    this.#result = this.#exportedValue();
    for (const [name, { variable = name }] of this.#imports)
      if (variable !== name) this.stateful.push(name, variable);
  }

  insert(offset: number, text: string): void {
    this.#insertions.push({ start: offset, end: offset, text });
  }

  toFunctionBody(): string {
    const imports = [...this.#imports];
    // Imports are hoisted, so they all go before the first line.
    const constants = imports
      .filter(([, { isLive }]) => !isLive)
      .map(([name, { code }]) => `const ${name} = ${code}; `);
    const body = `"use strict"; ${constants.join("")}${this.#editedScript()}\n;return ${this.#result};`;
    const live = imports.filter(([, { isLive }]) => isLive);
    if (live.length === 0) return body;
    // Only `with` can make a variable call a getter, and it is allowed only around strict code.
    return `with (${objectLiteral(live)}) return (function () { ${body} })();`;
  }

  #exportedValue(): string {
    if (!this.#input.isMain)
      return objectLiteral([...this.exports].toSorted(([a], [b]) => (a < b ? -1 : 1)));
    const exported = this.exports.get("default");
    if (exported === undefined) throw new Error(`it has no "export default"`);
    return exported.code;
  }

  #editedScript(): string {
    let result = "";
    let offset = 0;
    for (const { start, end, text } of [...this.#insertions, ...this.#edits].toSorted(
      (a, b) => a.start - b.start || a.end - b.end,
    )) {
      const lineBreaks = this.#script.slice(start, end).replaceAll(/./g, "");
      result += this.#script.slice(offset, start) + text + lineBreaks;
      offset = end;
    }
    return result + this.#script.slice(offset);
  }

  #replace(start: number, end: number, text: string): void {
    this.#edits.push({ start, end, text });
  }

  /** Checks a node, notes its assignments, and rewrites it if it may copy a robot. */
  #visit(node: AnyNode): void {
    const problem = problemOf(node);
    if (problem !== undefined) throw errorAt(node, problem);
    for (const name of namesIn(assignmentTarget(node))) this.#assigned.add(name);
    const copied = copiedValues(node);
    // A literal may follow `new`, which would apply to the call. It never starts a statement.
    const [open, close] = node.type === "ObjectExpression" ? ["(", ")"] : [" ", ""];
    if (copied.length > 0) this.#wrap(node, `${open}__linkCopy(`, `)${close}`);
    // The inner parentheses keep a comma operator from separating arguments.
    for (const value of copied) this.#wrap(value, " __copySource((", "))");
  }

  #wrap({ start, end }: AnyNode, before: string, after: string): void {
    this.#replace(start, start, before);
    this.#replace(end, end, after);
  }

  #translateStatement(node: Program["body"][number]): void {
    if (node.type === "ExportDefaultDeclaration") {
      this.#translateDefault(node);
    } else if (node.type === "ExportNamedDeclaration" && !node.source) {
      const { declaration, specifiers } = node;
      for (const name of namesIn(declaration)) this.#locals.set(name, name);
      for (const { exported, local } of specifiers)
        this.#locals.set(nameOf(exported), nameOf(local));
      this.#replace(node.start, declaration?.start ?? node.end, ";");
    } else if ("source" in node) {
      if (!this.#hasOnlyTypes(node)) this.#link(node, this.#load(node));
      this.#replace(node.start, node.end, ";");
    }
  }

  #translateDefault({ declaration, start, end }: ExportDefaultDeclaration): void {
    const [name] = declaration.type.endsWith("Declaration") ? namesIn(declaration) : [];
    this.#locals.set("default", name ?? DEFAULT_EXPORT);
    if (name !== undefined) return this.#replace(start, declaration.start, ";");
    if (declaration.type === "Identifier") this.#defaultVariable = declaration.name;
    // The value may be in parentheses, which its node does not include.
    const [keywords] = /^export(\s|\/\/.*|\/\*[^]*?\*\/)*default/.exec(this.#script.slice(start))!;
    this.#replace(start, start + keywords.length, `;const ${DEFAULT_EXPORT} =`);
    this.#replace(end, end, ";");
  }

  /** Stripping the types from `import { type A } from "a"` leaves empty braces, which load nothing. */
  #hasOnlyTypes(node: ModuleRequest): boolean {
    if (node.type === "ExportAllDeclaration" || node.specifiers.length > 0) return false;
    if (this.#input.text === this.#input.javaScript) return false;
    const lines = this.#input.text.split("\n").slice(node.loc!.start.line - 1, node.loc!.end.line);
    const hasBraces = this.#script.slice(node.start, node.source!.start).includes("{");
    return hasBraces && /\btype[\s/]/.test(lines.join("\n"));
  }

  #load(node: ModuleRequest): Namespace {
    const specifier = node.source!.value as string;
    try {
      for (const { key, value } of node.attributes) {
        if (nameOf(key) !== "type" || value.value !== "json" || !specifier.endsWith(".json"))
          throw new Error(`the only attribute is { type: "json" }, for a .json file`);
      }
      if (specifier === BUILT_INS_SPECIFIER) {
        const names = Object.keys(entryPoint).toSorted();
        const exports = new Map(names.map((origin) => [origin, { origin, isLive: false }]));
        return { specifier, code: "__builtIns", exports };
      }
      if (!/^\.\.?(\/|$)/.test(specifier))
        throw new Error(
          `a protocol can import only paths that start with ./ or ../, and the built-in protocols from "${BUILT_INS_SPECIFIER}"`,
        );
      const { index, exports } = this.#input.resolve(specifier);
      return { specifier, code: `__files[${index}]`, exports };
    } catch (error) {
      if (error instanceof ProtocolLoadError) throw error;
      throw errorAt(
        node,
        `cannot import ${JSON.stringify(specifier)}: ${(error as Error).message}`,
      );
    }
  }

  #link(node: ModuleRequest, namespace: Namespace): void {
    const variable = namespace.specifier === BUILT_INS_SPECIFIER ? undefined : ANY_CLASS;
    const whole = { origin: namespace.code, isLive: false, code: namespace.code, variable };
    if (node.type === "ExportAllDeclaration") {
      if (node.exported) this.exports.set(nameOf(node.exported), whole);
      else this.#stars.push(namespace);
      return;
    }
    for (const each of node.specifiers) {
      const source = "exported" in each ? each.local : "imported" in each && each.imported;
      const name = source ? nameOf(source) : "default";
      const isWhole = each.type === "ImportNamespaceSpecifier";
      if (!isWhole && !namespace.exports.has(name))
        throw errorAt(each, this.#describeMissing(namespace, name));
      if ("exported" in each) this.exports.set(nameOf(each.exported), memberOf(namespace, name));
      else this.#imports.set(each.local.name, isWhole ? whole : memberOf(namespace, name));
    }
  }

  #describeMissing({ specifier, exports }: Namespace, name: string): string {
    if (specifier === BUILT_INS_SPECIFIER && name === "antiEntropy")
      return "cannot import antiEntropy, which is part of the engine and has no start function to wrap; wrap rumor or flood, or write the exchange in your own file";
    const missing = name === "default" ? "default export" : `export named ${quote(name)}`;
    const names = formatList([...exports.keys()]) || "nothing";
    const mayBeType = /^[A-Z]/.test(name) && /\.m?ts$/.test(this.#input.name);
    const hint = mayBeType ? `; a type needs "import type"` : "";
    return `${JSON.stringify(specifier)} has no ${missing}; it exports ${names}${hint}`;
  }

  #completeExports(): void {
    for (const [name, local] of this.#locals) {
      const origin = `${this.#input.name}:${local}`;
      const variable = (local === DEFAULT_EXPORT && this.#defaultVariable) || local;
      const own = { origin, variable, isLive: this.#assigned.has(local), code: local };
      this.exports.set(name, this.#imports.get(local) ?? own);
    }
    const starred = this.#stars.flatMap((namespace) =>
      [...namespace.exports.keys()].map((name) => ({ name, ...memberOf(namespace, name) })),
    );
    for (const [name, references] of Map.groupBy(starred, (each) => each.name)) {
      // As in JavaScript, `export *` omits a name that refers to two different variables.
      const isUnique = references.every(({ origin }) => origin === references[0]!.origin);
      if (isUnique && name !== "default" && !this.exports.has(name))
        this.exports.set(name, references[0]!);
    }
  }
}

function memberOf({ code, exports }: Namespace, name: string): Reference {
  return { ...exports.get(name)!, code: `${code}[${JSON.stringify(name)}]` };
}

/** Returns the code of an object without a prototype, which has a getter for each live binding. */
function objectLiteral(members: readonly [string, Reference][]): string {
  const properties = members.map(([name, { code, isLive }]) => {
    const key = `[${JSON.stringify(name)}]`;
    return isLive ? `get ${key}() { return ${code}; }` : `${key}: ${code}`;
  });
  return `{ __proto__: null, ${properties.join(", ")} }`;
}

function nameOf(node: Identifier | Literal): string {
  return node.type === "Identifier" ? node.name : (node.value as string);
}

function constantsIn(statement: AnyNode): string[] {
  const node = statement.type === "ExportNamedDeclaration" ? statement.declaration : statement;
  return node?.type === "VariableDeclaration" && node.kind === "const" ? namesIn(node) : [];
}

function assignmentTarget(node: AnyNode): AnyNode | undefined {
  if (node.type === "UpdateExpression") return node.argument;
  if (node.type === "AssignmentExpression") return node.left;
  const isLoop = node.type === "ForInStatement" || node.type === "ForOfStatement";
  return isLoop && node.left.type !== "VariableDeclaration" ? node.left : undefined;
}

/** Returns the spreads of an object literal, or the sources in a call of `Object.assign`. */
function copiedValues(node: AnyNode): AnyNode[] {
  if (node.type === "ObjectExpression")
    return node.properties.flatMap((each) => (each.type === "SpreadElement" ? each.argument : []));
  if (node.type !== "CallExpression" || node.callee.type !== "MemberExpression") return [];
  if (node.callee.computed || pathOf(node.callee) !== "Object.assign") return [];
  return node.arguments.slice(1).filter(({ type }) => type !== "SpreadElement");
}

function errorAt(node: AnyNode, message: string): LocatedError {
  return Object.assign(new Error(message), { loc: node.loc!.start });
}

function problemOf(node: AnyNode): string | undefined {
  if (node.type === "Identifier" && RESERVED_NAMES.includes(node.name))
    return `the name ${node.name} is reserved; choose another`;
  if (node.type === "ImportExpression")
    return "import() is not allowed, because all files are hashed before the run; use an import statement";
  if (node.type === "MetaProperty" && node.meta.name === "import")
    return "import.meta is not allowed, because it differs between hosts; to read data, import a .json file";
  if (
    node.type === "AwaitExpression" ||
    ("async" in node && node.async) ||
    ("await" in node && node.await)
  )
    return "async and await are not allowed; to act later, use robot.after";
  return undefined;
}
