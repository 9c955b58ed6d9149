/**
 * Helpers for the syntax tree of a protocol's file.
 *
 * @module
 */
import type { AnyNode } from "acorn";
import { isObject } from "../../lib/json.ts";

/** A node with its position in a tree. */
export interface Place {
  readonly node: AnyNode;
  readonly parent?: Place;
  /** The parent's type and the field that holds the node, such as `CallExpression.callee`. */
  readonly role: string;
}

/** Lists the nodes of a tree, each before its children. */
export function placesIn(node: AnyNode, role = "", parent?: Place, places: Place[] = []): Place[] {
  if (node.type === "ChainExpression") return placesIn(node.expression, role, parent, places);
  const place = { node, role, ...(parent && { parent }) };
  places.push(place);
  for (const [field, value] of Object.entries(node)) {
    for (const child of [value].flat() as AnyNode[])
      if (isObject(child) && "type" in child) placesIn(child, roleOf(place, field), place, places);
  }
  return places;
}

export function ancestorsOf({ parent }: Place): AnyNode[] {
  return parent ? [parent.node, ...ancestorsOf(parent)] : [];
}

/** Returns the name of a property, unless it is computed as the code runs. */
export function keyOf(node: AnyNode): string | undefined {
  const key = "key" in node ? node.key : "property" in node ? node.property : undefined;
  if (key?.type === "Literal") return String(key.value);
  return key && "name" in key && !("computed" in node && node.computed) ? key.name : undefined;
}

/** Returns the text of an expression such as `a.b.c`, with `?` for any other part. */
export function pathOf(node: AnyNode): string {
  if (node.type === "MemberExpression") return `${pathOf(node.object)}.${keyOf(node) ?? "?"}`;
  return node.type === "Identifier" ? node.name : "?";
}

/** Returns the variables of a declaration, or those that a pattern assigns. */
export function namesIn(node: AnyNode | null | undefined): string[] {
  if (!node) return [];
  if (node.type === "Identifier") return [node.name];
  if (node.type === "VariableDeclaration") return node.declarations.flatMap(namesIn);
  if (node.type === "ObjectPattern") return node.properties.flatMap(namesIn);
  if (node.type === "ArrayPattern") return node.elements.flatMap(namesIn);
  if (node.type === "Property") return namesIn(node.value);
  if (node.type === "AssignmentPattern") return namesIn(node.left);
  if (node.type === "RestElement") return namesIn(node.argument);
  return "id" in node ? namesIn(node.id) : [];
}

/** Names a role. The left side of destructuring and the operand of `delete` are a `Target`. */
function roleOf({ node, role }: Place, field: string): string {
  if ("computed" in node && node.computed && /key|property/.test(field)) return "Computed";
  if (role === "ObjectPattern.properties" && field === "value") return "Target";
  if (node.type === "UnaryExpression" && node.operator === "delete") return "Target";
  const isDestructuring = node.type === "VariableDeclarator" && node.id.type !== "Identifier";
  return isDestructuring && field === "init" ? "Source" : `${node.type}.${field}`;
}
