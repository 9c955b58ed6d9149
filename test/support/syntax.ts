/**
 * Extracts imports, global references and string literals from a file's syntax tree.
 *
 * @module
 */
import { parseAst } from "vitest/node";

/** An import or re-export. */
export interface Import {
  readonly specifier: string;
  /** Whether the import is erased at compile time. */
  readonly typeOnly: boolean;
  /** Whether this is a dynamic `import()`. */
  readonly lazy: boolean;
}

export interface Syntax {
  readonly imports: readonly Import[];
  /** Number of dynamic imports whose specifier cannot be determined statically. */
  readonly computedImports: number;
  /**
   * Globals that the file uses without importing or declaring them, such as `Date` or
   * `Math.random`.
   */
  readonly globals: ReadonlySet<string>;
  /** String literals and the static parts of template literals. */
  readonly texts: readonly string[];
}

/** Minimal AST node type. */
interface Node {
  readonly type: string;
  readonly [field: string]: unknown;
}

/**
 * TypeScript-specific AST nodes that wrap a runtime expression. All other `TS*` nodes contain only
 * type information.
 */
const TS_EXPRESSIONS = new Set([
  "TSAsExpression",
  "TSSatisfiesExpression",
  "TSNonNullExpression",
  "TSInstantiationExpression",
  "TSTypeAssertion",
]);

/** Parses and analyzes a source file. @throws Error on a syntax error. */
export function readSyntax(path: string, source: string): Syntax {
  const lang = path.endsWith(".ts") ? "ts" : "js";
  const program = parseAst(source, { lang }) as unknown as Node;
  const found = {
    imports: [] as Import[],
    computedImports: 0,
    used: new Set<string>(),
    declared: new Set<string>(),
    texts: [] as string[],
  };
  visit(program, found);
  const globals = new Set([...found.used].filter((name) => !found.declared.has(name)));
  const { imports, computedImports, texts } = found;
  return { imports, computedImports, globals, texts };
}

interface Found {
  readonly imports: Import[];
  computedImports: number;
  readonly used: Set<string>;
  readonly declared: Set<string>;
  readonly texts: string[];
}

function visit(node: Node, found: Found): void {
  switch (node.type) {
    case "ImportDeclaration":
    case "ExportNamedDeclaration":
    case "ExportAllDeclaration":
      if (isNode(node["source"])) {
        const typeOnly = node["importKind"] === "type" || node["exportKind"] === "type";
        found.imports.push({ specifier: textOf(node["source"])!, typeOnly, lazy: false });
        for (const each of childrenOf(node["specifiers"])) {
          if (isNode(each["local"])) found.declared.add(String(each["local"]["name"]));
        }
        return;
      }
      break;
    case "ImportExpression": {
      const specifier = textOf(node["source"]);
      if (specifier === undefined) found.computedImports += 1;
      else found.imports.push({ specifier, typeOnly: false, lazy: true });
      break;
    }
    case "TSImportType": {
      const specifier = textOf(node["source"]) ?? "";
      found.imports.push({ specifier, typeOnly: true, lazy: false });
      break;
    }
    case "Literal":
      if (typeof node["value"] === "string") found.texts.push(node["value"]);
      return;
    case "TemplateElement":
      found.texts.push((node["value"] as { cooked: string | null }).cooked ?? "");
      return;
    case "Identifier":
      found.used.add(String(node["name"]));
      break;
    case "MemberExpression":
      visitMember(node, found);
      return;
    case "FunctionDeclaration":
    case "ClassDeclaration":
      if (isNode(node["id"])) found.declared.add(String(node["id"]["name"]));
      break;
    default:
      break;
  }
  for (const field in node) {
    const value = node[field];
    if (typeof value !== "object" || isName(node, field)) continue;
    for (const child of childrenOf(value)) {
      if (isType(child)) visitType(child, found);
      else visit(child, found);
    }
  }
}

/** Records a member access, treating `Math.random` and `Math["random"]` as the same global. */
function visitMember(node: Node, found: Found): void {
  const object = node["object"] as Node;
  const property = node["property"] as Node;
  const name = node["computed"] === true ? textOf(property) : String(property["name"]);
  if (object.type === "Identifier" && name !== undefined) {
    found.used.add(`${String(object["name"])}.${name}`);
    // Accessing a member such as `Math.max` does not count as using the `Math` global. A bare
    // reference to `Math` does count, because an alias could hide a call to `Math.random`.
    if (object["name"] !== "Math") found.used.add(String(object["name"]));
  } else {
    visit(object, found);
  }
  if (node["computed"] === true) visit(property, found);
}

/** Visits a type, which has no runtime code but may contain imports. */
function visitType(node: Node, found: Found): void {
  if (node.type === "TSImportType") return visit(node, found);
  for (const value of Object.values(node)) {
    for (const child of childrenOf(value)) {
      if (TS_EXPRESSIONS.has(child.type)) visit(child, found);
      else visitType(child, found);
    }
  }
}

function isType(node: Node): boolean {
  return node.type.startsWith("TS") && !TS_EXPRESSIONS.has(node.type);
}

/** Whether `field` of `node` is the name of a property and not a reference. */
function isName(node: Node, field: string): boolean {
  if (node["computed"] === true) return false;
  const named = ["Property", "PropertyDefinition", "MethodDefinition", "AccessorProperty"];
  return field === "key" && named.includes(node.type);
}

function textOf(node: unknown): string | undefined {
  if (!isNode(node)) return undefined;
  if (node.type === "Literal" && typeof node["value"] === "string") return node["value"];
  const quasis = node.type === "TemplateLiteral" ? (node["quasis"] as Node[]) : [];
  return quasis.length === 1 ? (quasis[0]!["value"] as { cooked: string }).cooked : undefined;
}

function childrenOf(value: unknown): Node[] {
  if (Array.isArray(value)) return value.filter(isNode);
  return isNode(value) ? [value] : [];
}

function isNode(value: unknown): value is Node {
  return typeof value === "object" && value !== null && typeof (value as Node).type === "string";
}
