/**
 * Gives each simulated process its own copy of the state that `node:http` keeps per thread,
 * and moves the parts of it that read the real clock to virtual time.
 *
 * @module
 */
import http from "node:http";
import type { Socket } from "node:net";
import { hostNameOf } from "./addresses.ts";
import { type ProgramProcess, outside, Patches } from "./context.ts";
import { symbolOf } from "./sockets.ts";

/** A native HTTP parser. `onIncoming` receives each message once its headers are complete. */
interface Parser {
  [ON_MESSAGE_BEGIN]: unknown;
  onIncoming: (message: http.IncomingMessage, ...more: unknown[]) => unknown;
  readonly socket: Socket;
  remove(): void;
  close(): void;
}

/** The native list of a server's parsers. `active` returns those in the middle of a request. */
interface ConnectionsList {
  active(): Parser[];
}

/** `HTTPParser.kOnMessageBegin`. */
const ON_MESSAGE_BEGIN = 0;

/** The agents whose pools are per process. */
const SPLIT_AGENTS = new WeakSet<http.Agent>();

/** The method and path of each request. Frameworks rewrite `request.url` while routing. */
const REQUEST_LINES = new WeakMap<http.IncomingMessage, string>();

export function patchHttp(patches: Patches): void {
  patchAgents(patches);
  patchParsers(patches);
  // The real method caches the date and expires the cache with a timer.
  patches.route(http.ServerResponse.prototype, "_storeHeader", (process, args, real, self) => {
    const response = self as http.ServerResponse & { _header: string };
    const { sendDate } = response;
    response.sendDate = false;
    try {
      real(...args);
    } finally {
      response.sendDate = sendDate;
    }
    if (sendDate && !/\r\ndate:/i.test(response._header)) {
      const date = `\r\nDate: ${new Date(process.system.platform.wallMs()).toUTCString()}`;
      response._header = response._header.replace(/(?=\r\nConnection: |\r\n\r\n)/, date);
    }
    const line = REQUEST_LINES.get(response.req);
    if (line !== undefined) process.note(`responds ${response.statusCode} to ${line}`);
  });
}

function patchAgents(patches: Patches): void {
  // `http.request` reads the private property.
  const agents = process.getBuiltinModule("_http_agent") as { globalAgent: http.Agent };
  const options = { keepAlive: true, scheduling: "lifo", timeout: 5000 } as const;
  patches.localize(agents, "globalAgent", () => new http.Agent(options));
  // Defining the accessor again marks it as one that a process may assign to.
  patches.define(http, "globalAgent", Object.getOwnPropertyDescriptor(http, "globalAgent")!);
  // Test code can also use an agent that it created before the run, or in another process.
  patches.route(http.Agent.prototype, "addRequest", (_, args, real, agent) => {
    if (!SPLIT_AGENTS.has(agent)) {
      SPLIT_AGENTS.add(agent);
      for (const name of ["requests", "sockets", "freeSockets", "totalSocketCount"]) {
        const create = (): unknown => (name === "totalSocketCount" ? 0 : Object.create(null));
        // This patch is never undone, because the list of things to undo would keep every agent of
        // a sweep in memory. Code outside a simulation still sees the agent's own values.
        new Patches().localize(agent, name, create);
      }
    }
    return real(...args);
  });
}

function patchParsers(patches: Patches): void {
  const { parsers } = process.getBuiltinModule("_http_common") as { parsers: { ctor(): Parser } };
  patches.route(parsers, "alloc", (process) => process.local(createPool).take(parsers));
  patches.route(parsers, "free", (process, [parser]: [Parser], real) =>
    process.local(createPool).putBack(parser) ? true : real(parser),
  );
  // A server creates its list when it starts listening.
  const probe = http.createServer();
  probe.emit("listening");
  const list = Reflect.get(probe, symbolOf(probe, "http.server.connections")) as ConnectionsList;
  probe.close();
  const prototype = Object.getPrototypeOf(list) as ConnectionsList;
  // Node.js orders the parsers by memory address, which differs from run to run.
  for (const name of ["all", "idle", "active"]) {
    patches.route(prototype, name, (process, _, real) => {
      const listed = new Set(real() as Parser[]);
      return [...process.local(createPool).inUse.keys()].filter((parser) => listed.has(parser));
    });
  }
  patches.route(prototype, "expired", (process, [headersMs, requestMs]: number[], _, self) =>
    self.active().filter((parser) => {
      const message = process.local(createPool).inUse.get(parser)!;
      const ageMs = process.system.platform.nowMs() - message.startMs;
      const limitsMs = [requestMs!, message.hasHeaders ? 0 : headersMs!];
      if (!limitsMs.some((limitMs) => limitMs > 0 && ageMs > limitMs)) return false;
      // Report each request only once.
      message.startMs = Infinity;
      return true;
    }),
  );
}

function createPool(process: ProgramProcess): ParserPool {
  return new ParserPool(process);
}

/** The parsers of one process. Until it is closed, a parser keeps its process from being freed. */
class ParserPool {
  readonly inUse = new Map<Parser, { startMs: number; hasHeaders: boolean }>();
  readonly #free: Parser[] = [];
  readonly #process: ProgramProcess;

  constructor(process: ProgramProcess) {
    this.#process = process;
    // The process may end inside a callback of a parser, which must return first.
    process.resources.add({ hasRef: () => false, release: () => this.#closeSoon() });
  }

  take(factory: { ctor(): Parser }): Parser {
    const parser = this.#free.pop() ?? factory.ctor();
    const { platform } = this.#process.system;
    const message = { startMs: platform.nowMs(), hasHeaders: false };
    let onIncoming: Parser["onIncoming"] | undefined;
    this.inUse.set(parser, message);
    parser[ON_MESSAGE_BEGIN] = (): void => {
      Object.assign(message, { startMs: platform.nowMs(), hasHeaders: false });
      if (onIncoming !== undefined) return;
      onIncoming = parser.onIncoming;
      parser.onIncoming = (incoming, ...more) => {
        message.hasHeaders = true;
        if (incoming.method) this.#noteRequest(incoming);
        return onIncoming!.call(parser, incoming, ...more);
      };
    };
    if (this.#process.hasExited) this.#closeSoon();
    return parser;
  }

  /** Returns false if the parser is not from this pool. */
  putBack(parser: Parser): boolean {
    return (this.inUse.delete(parser) && this.#free.push(parser) > 0) || this.#process.hasExited;
  }

  #noteRequest(request: http.IncomingMessage): void {
    const ip = request.socket.remoteAddress?.replace("::ffff:", "") ?? "";
    const line = `${request.method} ${request.url}`;
    REQUEST_LINES.set(request, line);
    this.#process.note(`receives ${line} from ${hostNameOf(this.#process, ip) ?? "a stream"}`);
  }

  #closeSoon(): void {
    outside(() =>
      queueMicrotask(() => {
        for (const parser of this.inUse.keys()) parser.remove();
        for (const parser of [...this.inUse.keys(), ...this.#free.splice(0)]) parser.close();
        this.inUse.clear();
      }),
    );
  }
}
