/**
 * Rewrites an ES module as a function, which every simulated process can instantiate. Node.js never
 * frees a real ES module, so importing a copy per process would leak memory.
 *
 * As in SystemJS, imports become local variables, and a module announces each assignment to an
 * export. All lines keep their numbers. Columns shift only after code that was inserted.
 *
 * @module
 */
import { type AnyNode, type Identifier, type Literal, parse } from "acorn";

/** An export of the dependency with index `request`, or its namespace if there is no `name`. */
export interface ImportEntry {
  readonly request: number;
  readonly name?: string;
}

export interface TransformedModule {
  /**
   * A generator function of `($link$, $set$, $load$, $meta$)`, whose first line is added. Its first
   * step calls `$link$` with a setter per import and a getter per exported variable. Its second step
   * evaluates the module, and calls `$set$(result, ...indexes)` after assigning to those variables.
   */
  readonly code: string;
  readonly requests: readonly { readonly specifier: string; readonly type: unknown }[];
  readonly imports: readonly ImportEntry[];
  /** The index of the variable, or the import, behind each exported name. */
  readonly exports: ReadonlyMap<string, number | ImportEntry>;
  /** The requests of `export *`. */
  readonly stars: readonly number[];
  /** The exported variables that are functions, which exist before the module is evaluated. */
  readonly hoisted: readonly number[];
  /** Whether the module uses top-level `await`. */
  readonly isAsync: boolean;
  /** The offsets in the source at which a line has grown, in ascending order. */
  readonly insertions: readonly { readonly offset: number; readonly length: number }[];
}

type Edit = readonly [start: number, end: number, text: string];

/** Replaces `import()` with `$load$()` in a CommonJS module. */
export function transformCommonJs(source: string): string {
  if (!/\bimport\s*[(/]/.test(source)) return source;
  const edits: Edit[] = [];
  walk(parse(source, { ecmaVersion: "latest", sourceType: "commonjs" }), ({ type, start }) => {
    if (type === "ImportExpression") edits.push([start, start + "import".length, "$load$"]);
  });
  return applyEdits(source, edits);
}

export function transformModule(source: string): TransformedModule {
  const program = parse(source, { ecmaVersion: "latest", sourceType: "module" });
  const edits: Edit[] = [];
  const requests: TransformedModule["requests"][number][] = [];
  const imports = new Map<string, ImportEntry>();
  const exported = new Map<string, string | ImportEntry>();
  const stars: number[] = [];
  const functions = new Set<string>();
  let prologue = "";
  for (const node of program.body) {
    const inner = ("declaration" in node && node.declaration) || node;
    if (inner.type === "FunctionDeclaration") functions.add(inner.id?.name ?? "$default$");
    if (!/^(Import|Export)/.test(node.type)) continue;
    edits.push([node.start, inner === node ? node.end : inner.start, ";"]);
    const request = requests.length;
    if ("source" in node && node.source) {
      const type = node.attributes.find(({ key }) => nameOf(key) === "type")?.value.value;
      requests.push({ specifier: nameOf(node.source), type });
    }
    if (node.type === "ImportDeclaration") {
      for (const each of node.specifiers) {
        const name = each.type === "ImportSpecifier" ? nameOf(each.imported) : "default";
        const isNamespace = each.type === "ImportNamespaceSpecifier";
        imports.set(each.local.name, isNamespace ? { request } : { request, name });
      }
    } else if (node.type === "ExportAllDeclaration") {
      if (node.exported) exported.set(nameOf(node.exported), { request });
      else stars.push(request);
    } else if (node.type === "ExportNamedDeclaration") {
      for (const name of boundNames(inner)) exported.set(name, name);
      for (const each of node.specifiers) {
        const name = nameOf(each.local);
        exported.set(nameOf(each.exported), node.source ? { request, name } : name);
      }
    } else {
      const [name] = inner.type.endsWith("Declaration") ? boundNames(inner) : [];
      exported.set("default", name ?? "$default$");
      if (name !== undefined) continue;
      if (inner.type === "FunctionDeclaration") {
        const at = inner.start + /^(\/\*.*?\*\/|[^(])*/s.exec(source.slice(inner.start))![0].length;
        edits.push([at, at, " $default$"]);
        prologue = `Object.defineProperty($default$,"name",{value:"default"});`;
      } else {
        // The property gives an anonymous function or class its name. The expression may be in
        // parentheses, which are not part of its node.
        const keywords = /^export(\s|\/\*.*?\*\/|\/\/[^\n]*)+default/s.exec(
          source.slice(node.start),
        )![0];
        const end = source[node.end - 1] === ";" ? node.end - 1 : node.end;
        edits.pop();
        edits.push([node.start, node.start + keywords.length, ";const $default$={default:"]);
        edits.push([end, end, "}.default;$set$(0,0);"]);
      }
    }
  }

  // The default export comes first, because the code above refers to it as variable 0.
  const locals = [...new Set([exported.get("default"), ...exported.values()])].filter(
    (local): local is string => typeof local === "string" && !imports.has(local),
  );
  const indexes = new Map(locals.map((local, index) => [local, index]));
  const indexesIn = (target: AnyNode): string =>
    boundNames(target)
      .flatMap((name) => indexes.get(name) ?? [])
      .join();
  // A variable that shadows an export causes a needless call of `$set$`, which does no harm.
  const announce = (target: AnyNode, { start, end }: AnyNode, before: string, after: string) => {
    const list = indexesIn(target);
    if (list === "") return;
    edits.push([start, start, before.replace("#", list)]);
    // Of two insertions at the same end, that of the inner node must come first.
    edits.unshift([end, end, after.replace("#", list)]);
  };
  let isAsync = false;
  walk(program, (node, isTopLevel) => {
    const { type, start, end } = node;
    if (type === "ImportExpression") edits.push([start, start + "import".length, "$load$"]);
    if (type === "MetaProperty" && node.meta.name === "import") edits.push([start, end, "$meta$"]);
    if (type === "AssignmentExpression") announce(node.left, node, " $set$(", ",#)");
    if (type === "UpdateExpression") announce(node.argument, node, " $set$(", ",#)");
    if (type === "ForInStatement" || type === "ForOfStatement")
      announce(node.left, node.body, "{$set$(0,#);", "}");
    if (!isTopLevel) return;
    if (type === "ClassDeclaration") announce(node, node, "", "$set$(0,#);");
    if (type === "VariableDeclaration") {
      isAsync ||= node.kind === "await using";
      for (const each of node.kind.endsWith("using") ? [] : node.declarations)
        if (each.init) announce(each.id, each, "", ",{}=$set$(0,#)");
    }
    isAsync ||= type === "AwaitExpression" || (type === "ForOfStatement" && node.await);
  });

  const names = [...imports.keys()];
  const setters = names.map((name) => `$value$=>${name}=$value$`).join();
  prologue += names.map((name) => `let ${name};`).join("");
  prologue += `$link$([${setters}],[${locals.map((local) => `()=>${local}`).join()}]);yield;`;
  const header = `${isAsync ? "async " : ""}function*($link$,$set$,$load$,$meta$){"use strict";`;
  const resolve = (to: string | ImportEntry) =>
    typeof to === "string" ? (imports.get(to) ?? indexes.get(to)!) : to;
  return {
    code: `${header}${prologue}\n${applyEdits(source, edits)}\n}`,
    requests,
    imports: [...imports.values()],
    exports: new Map([...exported].map(([name, to]) => [name, resolve(to)])),
    stars,
    hoisted: [...functions].flatMap((name) => indexes.get(name) ?? []),
    isAsync,
    insertions: edits
      .filter(([start, end]) => !source.slice(start, end).includes("\n"))
      .map(([start, end, text]) => ({ offset: end, length: text.length - (end - start) }))
      .filter(({ length }) => length > 0)
      .sort((a, b) => a.offset - b.offset),
  };
}

/** Visits every node. `isTopLevel` is false inside functions. */
function walk(
  node: AnyNode,
  visit: (node: AnyNode, isTopLevel: boolean) => void,
  isTopLevel = true,
): void {
  visit(node, isTopLevel);
  const staysTopLevel = isTopLevel && !("params" in node);
  for (const value of Object.values(node) as unknown[])
    for (const child of (Array.isArray(value) ? value : [value]) as (AnyNode | null)[])
      if (child?.type !== undefined) walk(child, visit, staysTopLevel);
}

/** Lists the variables that a declaration or the target of an assignment binds. */
function boundNames(node: AnyNode | null | undefined): string[] {
  if (!node) return [];
  if (node.type === "Identifier") return [node.name];
  if (node.type === "VariableDeclaration") return node.declarations.flatMap(boundNames);
  if (node.type === "ObjectPattern") return node.properties.flatMap(boundNames);
  if (node.type === "ArrayPattern") return node.elements.flatMap(boundNames);
  if (node.type === "Property") return boundNames(node.value);
  if (node.type === "RestElement") return boundNames(node.argument);
  if (node.type === "AssignmentPattern") return boundNames(node.left);
  return "id" in node ? boundNames(node.id) : [];
}

function nameOf(node: Identifier | Literal): string {
  return node.type === "Identifier" ? node.name : String(node.value);
}

/** Applies edits that do not overlap. Shorter text is padded, and line breaks are kept. */
function applyEdits(source: string, edits: readonly Edit[]): string {
  let code = "";
  let position = 0;
  for (const [start, end, text] of edits.toSorted((a, b) => a[0] - b[0] || a[1] - b[1])) {
    const blank = source.slice(start, end).replaceAll(/./g, " ");
    code +=
      source.slice(position, start) + text + blank.replace(RegExp(`^ {0,${text.length}}`), "");
    position = end;
  }
  return code + source.slice(position);
}
