/**
 * Serves a live page, its event feed and metrics. Read-only unless a command handler is provided.
 *
 * @module
 */
import { randomBytes, timingSafeEqual } from "node:crypto";
import { getRequestListener, type HttpBindings } from "@hono/node-server";
import { RESPONSE_ALREADY_SENT } from "@hono/node-server/utils/response";
import { Hono } from "hono";
import { bodyLimit } from "hono/body-limit";
import { HTTPException } from "hono/http-exception";
import { methodNotAllowed } from "hono/method-not-allowed";
import { isLoopback } from "../../lib/platform/host_check.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { sha256 } from "../../lib/storage/write_atomically.ts";
import { type ListenOptions, type PageServer, servePages } from "./http_server.ts";
import { html } from "./html.ts";
import { NOT_FOUND_PAGE, renderErrorPage } from "./page.ts";
import type { LiveFeed } from "./live_feed.ts";
import { METRICS_CONTENT_TYPE } from "../../lib/platform/prometheus.ts";

export interface LiveServerOptions extends ListenOptions {
  readonly feed: LiveFeed;
  /** The markup, or a function that returns it if it can change. */
  readonly page: string | (() => string);
  /** Returns metrics in the Prometheus text format. */
  readonly metrics?: () => string;
  /**
   * Address to bind. Non-loopback addresses require an access token, which is included in the
   * returned URL.
   */
  readonly host: string;
  /**
   * Requires the token on loopback too, except for the metrics, because the page shows data that the
   * machine's other users cannot read otherwise.
   */
  readonly isPrivate?: boolean;
  /**
   * Executes a command from the page, or throws `UserError` to reject it. If omitted, commands are
   * disabled.
   */
  readonly execute?: ((command: unknown) => Promise<void>) | undefined;
}

const COMMAND_BYTES_MAX = 10_000;

const INVALID_TOKEN = "Missing or invalid access token";

/** Starts the live server. @throws UserError if the address cannot be bound. */
export async function serveLive(options: LiveServerOptions): Promise<PageServer> {
  const { port, host, isPrivate = false } = options;
  const token = isLoopback(host) && !isPrivate ? undefined : randomBytes(16).toString("hex");
  const listener = getRequestListener(createApp(options, token).fetch);
  // A malicious site cannot know the access token, so a server that always requires it allows any name.
  const allowedHosts = options.allowedHosts ?? (isLoopback(host) ? [] : ["*"]);
  const server = await servePages(listener, { port, host, allowedHosts });
  return token === undefined ? server : { ...server, url: `${server.url}?token=${token}` };
}

function createApp(
  { feed, page, metrics, execute, host }: LiveServerOptions,
  token: string | undefined,
): Hono<{ Bindings: HttpBindings }> {
  const app = new Hono<{ Bindings: HttpBindings }>();
  app.use(async (c, next) => {
    if (c.req.path === "/metrics" && isLoopback(host)) return next();
    if (token === undefined || constantTimeEqual(c.req.query("token") ?? "", token)) return next();
    return c.req.path === "/"
      ? c.html(renderErrorPage(INVALID_TOKEN, html`Open the URL that hearsay printed.`), 403)
      : c.text(`${INVALID_TOKEN}.\n`, 403);
  });
  app.notFound((c) => c.html(NOT_FOUND_PAGE, 404));
  app.use(methodNotAllowed({ app }));
  app.get("/", (c) => c.html(typeof page === "string" ? page : page()));
  app.get("/events", (c) => {
    // Browsers send the Last-Event-ID header only when they reconnect automatically. When the page
    // opens a new connection itself, it passes the ID in the `last` query parameter.
    feed.listen(c.env.outgoing, c.req.header("last-event-id") ?? c.req.query("last"));
    return RESPONSE_ALREADY_SENT;
  });
  if (metrics !== undefined)
    app.get("/metrics", (c) => c.body(metrics(), 200, { "Content-Type": METRICS_CONTENT_TYPE }));
  app.post("/commands", bodyLimit({ maxSize: COMMAND_BYTES_MAX }), async (c) => {
    if (execute === undefined)
      return c.text("Commands are disabled. Restart the server with --control.", 403);
    // This is a second defense after the origin check. Another site can send forms or plain text
    // freely, but needs this server's permission (a CORS preflight) to send JSON.
    const [type = ""] = (c.req.header("content-type") ?? "").split(";");
    if (type.trim().toLowerCase() !== "application/json")
      return c.text("Content-Type must be application/json.\n", 415);
    await execute(JSON.parse(decodeBody(await c.req.arrayBuffer())));
    return c.body(null, 204);
  });
  app.onError((error, c) => {
    if (error instanceof HTTPException) return error.getResponse();
    const isClientError = error instanceof UserError || error instanceof SyntaxError;
    return c.text(error.message, isClientError ? 400 : 500);
  });
  return app;
}

function decodeBody(bytes: ArrayBuffer): string {
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch {
    throw new HTTPException(400, { message: "The body must be UTF-8.\n" });
  }
}

/** Compares two strings in constant time. Hashing first makes their lengths equal. */
function constantTimeEqual(given: string, expected: string): boolean {
  const [a, b] = [given, expected].map((text) => Buffer.from(sha256(Buffer.from(text))));
  return timingSafeEqual(a!, b!);
}
