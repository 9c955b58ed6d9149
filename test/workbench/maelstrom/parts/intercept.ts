/**
 * Injects a bug into a correct node by intercepting the requests or responses of one message type.
 *
 * @module
 */
import type { Message } from "../../../../workbench/node/message.ts";
import type { Content, Handler, Node } from "../../../../workbench/node/node.ts";

/** Request middleware. `handle` calls the program's original handler. */
export type Middleware = (
  request: Message,
  handle: (request: Message) => Promise<Content | void>,
) => Promise<Content | void>;

/** Wraps a node so that requests of one type pass through the middleware. */
export function interceptRequests(node: Node, type: string, middleware: Middleware): Node {
  const on = (name: string, handler: Handler): void => {
    if (name !== type) node.on(name, handler);
    else node.on(name, (request) => middleware(request, async (passed) => handler(passed)));
  };
  return withOverrides(node, { on } as Partial<Node>);
}

/**
 * Wraps a node so that `change` rewrites its responses to requests of the given type. Errors thrown
 * by the handler propagate unchanged.
 */
export function mapResponses(
  node: Node,
  type: string,
  change: (response: Content, request: Message) => Content,
): Node {
  return interceptRequests(node, type, async (request, handle) => {
    const response = await handle(request);
    return response === undefined ? response : change(response, request);
  });
}

function withOverrides(node: Node, changes: Partial<Node>): Node {
  return new Proxy(node, {
    get(target, name): unknown {
      if (name in changes) return Reflect.get(changes, name);
      const value: unknown = Reflect.get(target, name);
      return typeof value === "function" ? value.bind(target) : value;
    },
  });
}

/** Wraps a node so that every tenth request of a type is acknowledged but not handled. */
export function dropEveryTenth(node: Node, type: string): Node {
  let requests = 0;
  return interceptRequests(node, type, async (request, handle) =>
    ++requests % 10 === 0 ? { type: `${type}_ok` } : handle(request),
  );
}

/** Wraps a node so that every tenth request of the given type takes effect but returns an error. */
export function failEveryTenth(
  node: Node,
  type: string,
  error: "abort" | "temporarily-unavailable",
): Node {
  let requests = 0;
  return mapResponses(node, type, (response) => {
    if (++requests % 10 === 0) throw node.error(error);
    return response;
  });
}

/** Wraps a node so that it handles every tenth request of the given type twice. */
export function repeatEveryTenth(node: Node, type: string): Node {
  let requests = 0;
  return interceptRequests(node, type, async (request, handle) => {
    if (++requests % 10 === 0) await handle(request);
    return handle(request);
  });
}
