/**
 * Finds the classes of a protocol that its robots can share, because they hold and capture no state.
 * Robots with classes of their own all have different hidden classes, which defeats inline caches.
 *
 * Variables and methods are told apart only by name, and any use that is not known to be harmless
 * counts as state. Either mistake costs only speed.
 *
 * @module
 */
import type { AnyNode, Class, Program, VariableDeclarator } from "acorn";
import { ancestorsOf, keyOf, namesIn, pathOf, type Place, placesIn } from "./syntax_tree.ts";

export interface ParsedFile {
  readonly places: readonly Place[];
  /** The names that are assigned, or whose uses cannot be followed because an import renames them. */
  readonly stateful: readonly string[];
  /** Inserts code on the same line. An infinite offset lies before or after all others. */
  insert(offset: number, text: string): void;
}

/** The declaration of a variable, or an assignment such as `F.prototype.m = function () {}`. */
interface Definition {
  readonly name: string;
  readonly node: AnyNode;
  /** A table is an array or an object of constants. */
  readonly kind: "constant" | "table" | "function" | "state";
}

/** Stands for any class or method that is reached without its variable, as in `x.constructor`. */
export const ANY_CLASS = "*";

/** The definitions that are evaluated once. Any other that they capture is as good as a robot's own. */
const SHARED = /^(ClassDeclaration|FunctionDeclaration|AssignmentExpression)/;

/** The roles in which a property is changed. */
const WRITTEN = /^(Assignment|For)\w+\.left|^(Update|Rest|ArrayPattern|Target)/;

/** The roles in which an object is neither changed nor handed on. */
const CONSUMED =
  /^(Binary|Unary|Spread|ForOf|ForIn|Source|ExportDefault)|\.(callee|superClass|test)$/;

/** The roles in which a name does not read a variable. */
const LABEL = /Specifier\.|\.(id|key|label|params|property)$/;

/** The built-in methods that do nothing with their first argument but call it. */
const CALLING_METHOD = /^(map|flatMap|filter|find|some|every|forEach|reduce|sort|toSorted)$/;

/** The names that may lead to a prototype or a parameter in a way that is not followed. */
const REFLECTION =
  /^(getPrototypeOf|__proto__|__\w+etter__|Reflect|arguments|constructor|prototype)$/;

/** Makes the files of a protocol evaluate each class without state only once. */
export function shareClasses(files: readonly ParsedFile[]): void {
  const all = files.flatMap(({ places }) => places);
  const named = (role: string): Set<string> =>
    new Set(all.flatMap((each) => (each.role === role ? pathOf(each.node) : [])));
  const isPlain = named("FunctionDeclaration.id").isDisjointFrom(named("NewExpression.callee"));
  if (isPlain && named("ClassDeclaration.id").size === 0) return;
  // A class in `start` is kept for one `robot` object, whose parameters never change. A protocol that
  // wraps another could call `start` with other parameters, so such classes are then not shared.
  const isWrapped = all.some((place) => keyRead(place) === "start");
  const blocks = files.flatMap((file) =>
    file.places
      .filter((place) => !place.parent || (!isWrapped && isStartWithClass(place)))
      .map((place) => ({ file, isStart: !!place.parent, own: definitionsIn(place) })),
  );
  const definitions = blocks.flatMap(({ own }) => own);
  const state = new Set(files.flatMap(({ stateful }) => stateful));
  addState(state, all, definitions);
  for (const { file, isStart, own } of state.has(ANY_CLASS) ? [] : blocks) {
    const shared = own.filter(({ name, node }) => !state.has(name) && SHARED.test(node.type));
    // The classes in `start` may capture its robot, so they are kept for as long as that object.
    const key = isStart ? own[0]!.name : "__builtIns";
    if (shared.length === 0 || state.has(key)) continue;
    for (const { name, node } of shared) {
      const kept = `__sharedClasses(${key}).${name} ?? `;
      if (node.type === "FunctionDeclaration") file.insert(-Infinity, `${name} = ${kept}${name};`);
      else file.insert(node.start, "body" in node ? `let ${name} = ${kept}` : `${kept}(`);
      file.insert(node.end, "body" in node ? ";" : ")");
    }
    // Freezing what the classes may have captured makes any change that was overlooked an error.
    const captured = own.filter(({ name, kind }) => kind !== "constant" && !state.has(name));
    const keep = `__sharedClasses(${key}, { ${namesOf(shared)} }, [${namesOf(captured)}]);`;
    file.insert(isStart ? shared.at(-1)!.node.end : Infinity, isStart ? keep : `\n;${keep}`);
  }
}

function namesOf(definitions: readonly Definition[]): string {
  return definitions.map(({ name }) => name).join();
}

/** Adds the names whose value may differ between robots, or be changed by one. */
function addState(state: Set<string>, all: Place[], definitions: Definition[]): void {
  const byName = Map.groupBy(definitions, ({ name }) => name);
  const defining = new Set(definitions.map(({ node }) => node));
  const keys = new Set(
    all.map(({ node, role }) => ("key" in node || WRITTEN.test(role)) && keyOf(node)),
  );
  const methods = new Set<unknown>(["constructor"]);
  for (const { node, role, parent } of all) {
    if (node.type === "MethodDefinition" && node.kind === "method") methods.add(keyOf(node) ?? "");
    if (role === "AssignmentExpression.left" && defining.has(parent!.node))
      methods.add(keyOf(node));
  }

  /** Checks that a use of a function or a table can neither change it nor hand it on. */
  function isHarmless({ node, role, parent }: Place, kind: string): boolean {
    const { node: outer, role: outerRole } = parent!;
    const key = keyOf(outer.type === "CallExpression" ? outer.callee : outer);
    if (outer.type === "CallExpression" && outer.arguments[0] === node)
      return kind === "function" && CALLING_METHOD.test(`${key}`) && !keys.has(key);
    if (role !== "MemberExpression.object") return CONSUMED.test(role);
    if (WRITTEN.test(outerRole)) return defining.has(parent!.parent!.node);
    if (kind === "table") return !/callee|tag/.test(outerRole) || onlyReads(parent!.parent!.node);
    return key === "prototype" ? isHarmless(parent!, "table") : !!key && key !== "valueOf";
  }

  for (const place of all) {
    const { node, role } = place;
    const key = keyRead(place);
    const isClass =
      methods.has(key) ||
      node.type === "MetaProperty" ||
      (node.type === "MemberExpression" && !key && /This|Super/.test(node.object.type)) ||
      (/This|Super/.test(node.type) &&
        ancestorsOf(place).some((each) => "static" in each && each.static));
    // A class may declare its constructor and read it, and only the rules above follow `prototype`.
    const isFollowed =
      role.startsWith("MethodDefinition") ||
      (role === "MemberExpression.property" && /^(constructor|prototype)$/.test(pathOf(node)));
    const text =
      node.type === "TemplateElement"
        ? node.value.cooked
        : "raw" in node
          ? node.value
          : pathOf(node);
    const isSafe = WRITTEN.test(role)
      ? key !== "constructor"
      : !isClass || isHarmless(place, "function");
    if (!isSafe || (!isFollowed && REFLECTION.test(String(text)))) state.add(ANY_CLASS);
    for (const { name, kind } of byName.get(variableRead(place)!) ?? [])
      if (kind !== "constant" && !isHarmless(place, kind)) state.add(name);
  }
  const users = Map.groupBy(definitions.flatMap(capturesOf), ({ captured }) => captured);
  for (const { name, kind } of definitions) if (kind === "state") state.add(name);
  for (const captured of state) for (const { name } of users.get(captured) ?? []) state.add(name);
}

/** Checks for a call that neither changes an array, nor hands it to a callback as a third argument. */
function onlyReads(call: AnyNode): boolean {
  if (call.type !== "CallExpression") return false;
  const key = `${keyOf(call.callee)}`;
  const [callback] = call.arguments;
  if (callback?.type !== "ArrowFunctionExpression")
    return /^(at|includes|indexOf|join|slice)$/.test(key);
  const isBlind = callback.params.every(({ type }, i) => i < 2 && type !== "RestElement");
  return isBlind && key !== "sort" && CALLING_METHOD.test(key);
}

function capturesOf({ name, node }: Definition): { name: string; captured: string }[] {
  return placesIn(node).flatMap((place) => {
    const captured = variableRead(place);
    const declares = (scope: AnyNode): boolean =>
      ("params" in scope ? scope.params : scope.type === "BlockStatement" ? scope.body : [])
        .flatMap(namesIn)
        .includes(captured!);
    return captured && !ancestorsOf(place).some(declares) ? [{ name, captured }] : [];
  });
}

function isStartWithClass({ node, parent }: Place): boolean {
  if (node.type !== "BlockStatement" || parent!.role !== "Property.value") return false;
  const hasRobot = "params" in parent!.node && parent!.node.params[0]?.type === "Identifier";
  const hasClass = node.body.some(({ type }) => type === "ClassDeclaration");
  // Only the variables of the top level and of `start` itself are known.
  const scopes = ancestorsOf(parent!).filter((each) => "body" in each);
  const isOutermost = scopes.length === 1 && namesIn(parent!.node).length === 0;
  return hasRobot && hasClass && isOutermost && keyOf(parent!.parent!.node) === "start";
}

/** Lists the variables of a file's top level, or those of the body of `start` after its parameters. */
function definitionsIn({ node: block, parent }: Place): Definition[] {
  const definitions: Definition[] = [];
  const define = (node: AnyNode, kind: Definition["kind"], names = namesIn(node)): void => {
    definitions.push(...names.map((name) => ({ name, node, kind })));
  };
  const [robot, ...others] = parent && "params" in parent.node ? parent.node.params : [];
  if (robot) define(robot, "constant");
  for (const node of others)
    define(node, isFlatPattern(node) ? "constant" : node.type === "Identifier" ? "table" : "state");
  const { body } = block as Program;
  for (const [i, statement] of body.entries()) {
    const node = ("declaration" in statement && statement.declaration) || statement;
    const expression = node.type === "ExpressionStatement" ? node.expression : node;
    // Code between a function and its methods could see that they are still missing.
    const latest = definitions.at(-1);
    const follows = !parent && latest && latest.node.start >= body[i - 1]!.start;
    if (node.type === "ClassDeclaration")
      define(node, isPlainClass(node, !parent) ? "function" : "state");
    else if (node.type === "FunctionDeclaration") define(node, parent ? "state" : "function");
    else if (node.type === "VariableDeclaration")
      for (const each of node.declarations) define(each, parent ? "state" : kindOf(each));
    else if (follows && latest.kind === "function" && isMethodOf(latest, expression))
      define(expression, "function", [latest.name]);
  }
  for (const place of placesIn(block)) {
    const { node } = place;
    const isVar = node.type === "VariableDeclaration" && node.kind === "var";
    if (isVar && !ancestorsOf(place).some((each) => "params" in each)) define(node, "state");
  }
  return definitions;
}

function kindOf({ id, init }: VariableDeclarator): Definition["kind"] {
  if (init && isConstant(init) && (id.type === "Identifier" || isFlatPattern(id)))
    return "constant";
  if (!init || id.type !== "Identifier") return "state";
  if (init.type === "ArrowFunctionExpression") return "function";
  const isFrozen = init.type === "CallExpression" && pathOf(init.callee) === "Object.freeze";
  const literal = (isFrozen && init.arguments[0]) || init;
  const isTable = placesIn(literal).every(({ node }) =>
    node === literal
      ? /^(Array|Object)E/.test(node.type)
      : node.type === "Property" || isConstant(node),
  );
  return isTable ? "table" : "state";
}

/** Checks that a class gives its own properties only methods and constants. */
function isPlainClass({ superClass, body }: Class, isTopLevel: boolean): boolean {
  const isPlain = body.body.every((member) => {
    if (member.type === "StaticBlock") return false;
    if (member.computed && !pathOf(member.key).startsWith("Symbol.")) return false;
    if (member.type === "MethodDefinition") return !member.static || member.kind === "method";
    return !member.static || (isTopLevel && !!member.value && isConstant(member.value));
  });
  return isPlain && (!superClass || superClass.type === "Identifier");
}

function isMethodOf({ name, node: defined }: Definition, node: AnyNode): boolean {
  if (node.type !== "AssignmentExpression" || node.operator !== "=") return false;
  const isFunction = node.right.type === "FunctionExpression" && !node.right.id;
  const isMethod = pathOf(node.left) === `${name}.prototype.${keyOf(node.left)}`;
  return isFunction && isMethod && defined.type !== "VariableDeclarator";
}

/** Checks for an expression that creates no object, and calls nothing but `Math`. */
function isConstant(root: AnyNode): boolean {
  return placesIn(root).every(({ node }) =>
    node.type === "CallExpression"
      ? pathOf(node.callee).startsWith("Math.")
      : /^(Literal|Identifier|Template|Unary|Binary|Logical|Conditional|Member)/.test(node.type) &&
        !("regex" in node),
  );
}

function isFlatPattern(node: AnyNode): boolean {
  if (node.type !== "ObjectPattern") return false;
  return node.properties.every((each) => "value" in each && each.value.type === "Identifier");
}

function keyRead({ node, role }: Place): string | undefined {
  const isRead = node.type === "MemberExpression" || role === "ObjectPattern.properties";
  return isRead ? keyOf(node) : undefined;
}

function variableRead({ node, role }: Place): string | undefined {
  return node.type === "Identifier" && !LABEL.test(role) ? node.name : undefined;
}
