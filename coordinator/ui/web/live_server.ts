/**
 * Serves a page about something that goes on. It reads and nothing else, unless it is given a way to control.
 *
 * @module
 */
import { randomBytes, timingSafeEqual } from "node:crypto";
import { isIP } from "node:net";
import { getRequestListener, type HttpBindings } from "@hono/node-server";
import { RESPONSE_ALREADY_SENT } from "@hono/node-server/utils/response";
import { Hono } from "hono";
import { bodyLimit } from "hono/body-limit";
import { HTTPException } from "hono/http-exception";
import { methodNotAllowed } from "hono/method-not-allowed";
import { UserError } from "../../../robots/platform/user_error.ts";
import { sha256 } from "../../../robots/storage/write_atomically.ts";
import { type PageServer, servePages } from "./http_server.ts";
import type { LiveFeed } from "./live_feed.ts";

const METRICS_TYPE = "text/plain; version=0.0.4; charset=utf-8";

export interface LiveServerOptions {
  readonly feed: LiveFeed;
  readonly page: string;
  /** For Prometheus. */
  readonly metrics?: () => string;
  readonly port: number;
  /** Anything but loopback needs a token, which is in the address that is returned. */
  readonly host: string;
  /** Does what somebody has ordered on the page; a `UserError` says why not. Absent: nobody can. */
  readonly obey?: ((order: unknown) => Promise<void>) | undefined;
}

const LOOPBACK = ["127.0.0.1", "::1", "localhost"];

const ORDER_BYTES_MAX = 10_000;

/** @throws UserError when the port is not to be had. */
export async function serveLive(options: LiveServerOptions): Promise<PageServer> {
  const { port, host } = options;
  const token = LOOPBACK.includes(host) ? undefined : randomBytes(16).toString("hex");
  const listener = getRequestListener(appOf(options, token).fetch);
  const server = await servePages(listener, port, host);
  return token === undefined ? server : { ...server, url: `${server.url}?token=${token}` };
}

function appOf(
  { feed, page, metrics, obey }: LiveServerOptions,
  token: string | undefined,
): Hono<{ Bindings: HttpBindings }> {
  const app = new Hono<{ Bindings: HttpBindings }>();
  app.use(async (c, next) => {
    if (token === undefined) {
      if (isOurs(c.req.header("host"))) return next();
      return c.text("This server must be called by a number or as localhost.\n", 403);
    }
    // No other site knows it, whatever name leads here.
    if (isSame(c.req.query("token") ?? "", token)) return next();
    return c.text("This address needs its token.\n", 403);
  });
  app.use(methodNotAllowed({ app }));
  app.get("/", (c) => c.html(page));
  app.get("/events", (c) => {
    // A browser names it by itself only where a connection was lost.
    feed.listen(c.env.outgoing, c.req.header("last-event-id") ?? c.req.query("last"));
    return RESPONSE_ALREADY_SENT;
  });
  if (metrics !== undefined)
    app.get("/metrics", (c) => c.body(metrics(), 200, { "Content-Type": METRICS_TYPE }));
  app.post("/orders", bodyLimit({ maxSize: ORDER_BYTES_MAX }), async (c) => {
    if (obey === undefined) return c.text("The server now runs without --control.", 403);
    // Browsers let pages of other sites send forms and plain text without asking, and no JSON.
    const [type = ""] = (c.req.header("content-type") ?? "").split(";");
    if (type.trim().toLowerCase() !== "application/json") return c.text("JSON is needed\n", 415);
    await obey(await c.req.json());
    return c.body(null, 204);
  });
  app.onError((error, c) => {
    if (error instanceof HTTPException) return error.getResponse();
    const isUsers = error instanceof UserError || error instanceof SyntaxError;
    return c.text(error.message, isUsers ? 400 : 500);
  });
  return app;
}

/** Digests have one length, and say nothing by the time that comparing them takes. */
function isSame(given: string, wanted: string): boolean {
  const [a, b] = [given, wanted].map((text) => Buffer.from(sha256(Buffer.from(text))));
  return timingSafeEqual(a!, b!);
}

/** A page of another site may have its name lead here: then the browser names that one. */
function isOurs(host = ""): boolean {
  const name = host.replace(/:\d+$/, "").replace(/^\[(.*)\]$/, "$1");
  return name === "localhost" || isIP(name) > 0;
}
