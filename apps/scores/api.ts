/**
 * HTTP API of a `hearsay scores` node.
 *
 * @module
 */
import { ReadableStream as NodeReadableStream } from "node:stream/web";
import { setImmediate } from "node:timers/promises";
import type { HttpBindings } from "@hono/node-server";
import { RESPONSE_ALREADY_SENT } from "@hono/node-server/utils/response";
import { type Context, Hono } from "hono";
import { formatThousands } from "../../lib/format.ts";
import type { Json, MeshMap } from "../../mesh/mod.ts";
import { METRICS_CONTENT_TYPE } from "../../lib/platform/prometheus.ts";
import type { Conflicts } from "./core/conflicts.ts";
import { playerText, parseState, SLICE_LENGTH, stateOf, stateChunks } from "./core/json_state.ts";
import { displayNameOf, newIdOf, type Player } from "./core/player.ts";
import type { Scoreboard } from "./core/scoreboard.ts";
import type { ScoreRule } from "./core/shared_scores.ts";
import { MEMBER_HEADER } from "./json_peer.ts";
import type { ChangeFeed } from "./change_feed.ts";
import type { NodeState } from "./node_state.ts";
import {
  parseCount,
  idInPath,
  METADATA_BYTES_MAX,
  parameter,
  HttpError,
  parsePlayerUpdate,
  preview,
  readText,
} from "./requests.ts";
import { type BodyFields, parseSubmission, readBodyFields } from "./submission.ts";
import type { WriteGuard } from "./write_guard.ts";

export interface ApiDependencies {
  readonly board: Scoreboard;
  readonly merge: ScoreRule;
  /** Arbitrary JSON attached to players, by player id. */
  readonly metadata: MeshMap<Json>;
  readonly conflicts: Conflicts;
  readonly feed: ChangeFeed;
  readonly guard: WriteGuard;
  /** Resolves when earlier writes are durable. If absent, writes are acknowledged immediately. */
  readonly flush?: (() => Promise<void>) | undefined;
  readonly state: NodeState;
  readonly page: () => Promise<string>;
  /** Returns the advertised mesh address of this node. */
  readonly address: () => string;
}

export interface ApiOptions {
  /**
   * Maximum number of players. Once it is reached, this node rejects new players.
   *
   * @default 1,000,000
   */
  readonly playersMax?: number;
  /** If set, `POST /gossip` is disabled and responds with this error message. */
  readonly gossipDisabledReason?: string | undefined;
}

const JSON_TYPE = { "content-type": "application/json" };

/** Maximum body size of `POST /gossip`, enough for about 250,000 players. */
const STATE_BYTES_MAX = 16 * 1024 * 1024;

/**
 * Body size limit for metadata requests. It exceeds the decoded metadata limit because JSON
 * escaping can triple a string's size.
 */
const METADATA_BODY_BYTES_MAX = 4 * METADATA_BYTES_MAX;

/** Player count at which `/state` switches to a streamed response. */
const STREAM_THRESHOLD_PLAYERS = 1000;

/** Number of players to merge or scan before yielding to the event loop. */
const PLAYERS_PER_YIELD = 500;

/** Number of characters to serialize before yielding to the event loop. Metadata can be large. */
const CHARACTERS_PER_YIELD = 32 * 1024;

/** Default leaderboard page size. */
const DEFAULT_PAGE_SIZE = 10;
const PAGE_SIZE_MAX = 1000;

/** Dependencies and options of the route handlers, with defaults applied. */
type Api = ApiDependencies & Required<ApiOptions>;

/** Creates the HTTP application of a scores node. */
export function scoresApi(dependencies: ApiDependencies, options: ApiOptions = {}): Hono {
  const { playersMax = 1_000_000, gossipDisabledReason } = options;
  const api: Api = { ...dependencies, playersMax, gossipDisabledReason };
  const app = new Hono();
  addUpdateRoutes(app, api);
  addGossipRoutes(app, api);
  addPlayerRoutes(app, api);
  addLeaderboardRoute(app, api);
  addMonitoringRoutes(app, api);
  addBrowserRoutes(app, api);
  addErrorHandlers(app);
  return app;
}

/** Adds `/update`, which submits a score. */
function addUpdateRoutes(app: Hono, api: Api): void {
  const { board, merge, guard } = api;
  const update = (c: Context, body: BodyFields): Response | Promise<Response> => {
    const { id, score, rule = merge } = parseSubmission(c, body, (name) => idOf(api, name));
    if (rule !== merge) {
      const error = `cannot submit score: this node uses --merge ${merge}, got ${preview(rule)}`;
      return c.json({ error, merge }, 409);
    }
    board.write(admit(api, id), score);
    return respondWhenDurable(api, c, stateOf(board.get(id)!));
  };
  app.post("/update", (c): Response | Promise<Response> => {
    guard.check(c);
    if (!hasBody(c)) return update(c, []);
    return readBodyFields(c).then((body) => {
      guard.checkOpen();
      return update(c, body);
    });
  });
  app.get("/update", (c) => {
    // Hono also routes HEAD requests to this handler.
    if (c.req.method !== "GET") throw new HttpError(405, "method not allowed; use GET or POST");
    guard.check(c);
    return update(c, []);
  });
}

/** Adds `/state` and `/gossip`, which export and import the full state as JSON. */
function addGossipRoutes(app: Hono, api: Api): void {
  const { board, guard, playersMax, gossipDisabledReason } = api;
  app.get("/state", (c) => {
    const chunks = stateChunks(board.byId());
    const isSmall = board.size < STREAM_THRESHOLD_PLAYERS;
    return c.body(isSmall ? [...chunks].join("") : streamOf(chunks), 200, JSON_TYPE);
  });

  app.post("/gossip", async (c) => {
    // This header tells the sender that this node is a mesh member. The sender then stops pushing
    // JSON to it and relies on mesh replication.
    c.header(MEMBER_HEADER, api.address());
    if (gossipDisabledReason !== undefined) throw new HttpError(403, gossipDisabledReason);
    guard.check(c);
    const state = await runInSteps(parseState(await readText(c, STATE_BYTES_MAX)));
    if (state === undefined)
      throw new HttpError(
        400,
        `body must have the form {"PLAYER":{"score":INTEGER,"timestamp":NANOSECONDS},…}, with at most ${formatThousands(SLICE_LENGTH)} characters per player`,
      );
    const { players, leftOut, spellingCounts } = state;
    for (const [i, [name, entry]] of players.entries()) {
      if (i % PLAYERS_PER_YIELD === PLAYERS_PER_YIELD - 1) await setImmediate();
      guard.checkOpen();
      // Merging two of the sender's players would lose a score. A new player keeps the sender's
      // spelling, because a JSON peer would take another one for a second player.
      const hasTwin = spellingCounts.get(name.normalize())! > 1;
      const id = hasTwin ? name : (board.find(name)?.id ?? name);
      if (board.size < playersMax || board.get(id) !== undefined) board.merge(id, entry);
      else leftOut.push(id);
    }
    return respondWhenDurable(api, c, leftOut.length === 0 ? "{}\n" : JSON.stringify({ leftOut }));
  });
}

/** Adds the routes that read, write and delete a single player. */
function addPlayerRoutes(app: Hono, api: Api): void {
  const { board, metadata, guard } = api;
  app.get("/players/:id", (c) =>
    c.body(playerJson(api, requirePlayer(api, idInPath(c))), 200, JSON_TYPE),
  );

  app.put("/players/:id", async (c) => {
    guard.check(c);
    const name = idInPath(c);
    const update = parsePlayerUpdate(await readText(c, METADATA_BODY_BYTES_MAX));
    guard.checkOpen();
    const id = idOf(api, name);
    const isSyncing = ["joining", "refused"].includes(api.state.status);
    if (update.score !== undefined && board.isAdditive && isSyncing)
      throw new HttpError(503, "initial sync is incomplete; retry later");
    if (update.score === undefined) requirePlayer(api, id);
    else board.set(admit(api, id), update.score);
    if (update.metadata === null) metadata.delete(id);
    else if (update.metadata !== undefined) metadata.set(id, update.metadata);
    return respondWhenDurable(api, c, playerJson(api, requirePlayer(api, id)));
  });

  app.delete("/players/:id", (c) => {
    guard.check(c);
    board.delete(requirePlayer(api, idInPath(c)).id);
    return respondWhenDurable(api, c, "{}\n");
  });
}

/** Adds `/leaderboard`, which lists and searches players by rank. */
function addLeaderboardRoute(app: Hono, api: Api): void {
  const { board, metadata } = api;
  app.get("/leaderboard", async (c) => {
    const limit = parseCount(parameter(c, "limit"), "limit", DEFAULT_PAGE_SIZE, PAGE_SIZE_MAX);
    const around = parameter(c, "around");
    const search = fold(parameter(c, "search"));
    const matches = (text?: string): boolean => fold(text).includes(search);
    // Center the page on the player. If the player is near the top or bottom of the ranking, shift
    // the page so that it is still full.
    const middle =
      around === undefined ? 0 : board.rankOf(requirePlayer(api, around)) - Math.trunc(limit / 2);
    const first = Math.max(0, Math.min(middle, board.size - limit));
    // Ranks can change while the search yields to the event loop, so a player may be visited twice.
    const found = new Set<string>();
    let players = board.from(first);
    for (let scanned = 1; found.size < limit; scanned++) {
      const player = players.next().value as Player | undefined;
      if (player === undefined) break;
      if (matches(player.id) || matches(displayNameOf(metadata.get(player.id))))
        found.add(player.id);
      if (search === "" || scanned % PLAYERS_PER_YIELD > 0) continue;
      await setImmediate();
      // Resume from the player's current rank, which may have changed.
      players = board.from(board.rankOf(player));
    }
    return c.body(await runInSteps(leaderboardJson(api, found)), 200, JSON_TYPE);
  });
}

/** Adds the conflict, health and metrics endpoints. */
function addMonitoringRoutes(app: Hono, api: Api): void {
  const { conflicts } = api;
  app.get("/conflicts", async (c) => c.json({ conflicts: await runInSteps(conflicts.list()) }));
  app.get("/health", (c) => c.json(api.state.health(), api.state.status === "ok" ? 200 : 503));
  app.get("/metrics", (c) =>
    c.body(api.state.metrics(), 200, { "Content-Type": METRICS_CONTENT_TYPE }),
  );
}

/** Adds the leaderboard page and its event stream. */
function addBrowserRoutes(app: Hono, api: Api): void {
  const { feed } = api;
  app.get("/", (c) => c.html(api.page()));

  app.get("/events", (c) => {
    // Hono also routes HEAD requests to this handler. Respond to them without opening an event
    // stream.
    if (c.req.method !== "GET") return c.body(null, 200, { "content-type": "text/event-stream" });
    if (feed.isFull) throw new HttpError(503, "too many event subscribers");
    const { incoming, outgoing } = c.env as HttpBindings;
    const lastId = incoming.headers["last-event-id"];
    feed.serve(outgoing, typeof lastId === "string" ? lastId : undefined);
    return RESPONSE_ALREADY_SENT;
  });
}

/** Converts unknown routes and request errors to JSON error responses. */
function addErrorHandlers(app: Hono): void {
  app.notFound((c) => {
    const allowed = methodsOf(app, c.req.path);
    if (allowed.length === 0) return errorResponse(c, new HttpError(404, "route not found"));
    c.header("allow", allowed.join(", "));
    return errorResponse(c, new HttpError(405, `method not allowed; use ${allowed.join(", ")}`));
  });
  app.onError((error, c) => {
    if (error instanceof HttpError) return errorResponse(c, error);
    if (error instanceof RangeError) return errorResponse(c, new HttpError(400, error.message));
    throw error;
  });
}

/** Returns `id` if the player limit allows it. Otherwise, throws a 507 error. */
function admit({ board, playersMax }: Api, id: string): string {
  if (board.size >= playersMax && board.get(id) === undefined)
    throw new HttpError(507, `cannot add player: limit of ${formatThousands(playersMax)} reached`);
  return id;
}

/** Returns the id under which a score for `name` is stored. */
function idOf({ board }: Api, name: string): string {
  return board.find(name)?.id ?? newIdOf(name);
}

/** Removes the differences that a search ignores. */
function fold(text = ""): string {
  return text.toLowerCase().normalize();
}

function requirePlayer({ board }: Api, name: string): Player {
  const player = board.find(name);
  if (player !== undefined) return player;
  throw new HttpError(404, "player not found");
}

function playerJson({ board, metadata }: Api, player: Player): string {
  return playerText(player, board.rankOf(player) + 1, metadata.get(player.id));
}

/** Serializes a page of the leaderboard, with the ranks that the players have at the start. */
function* leaderboardJson(
  { board, metadata }: Api,
  ids: Iterable<string>,
): Generator<void, string> {
  const total = board.size;
  const ranked = [...ids]
    .flatMap((id) => board.get(id) ?? [])
    .map((player) => ({ player, rank: board.rankOf(player) + 1 }));
  const rows: string[] = [];
  let length = 0;
  for (const { player, rank } of ranked) {
    const row = playerText(player, rank, metadata.get(player.id));
    rows.push(row);
    length += row.length;
    if (length < CHARACTERS_PER_YIELD) continue;
    length = 0;
    yield;
  }
  return `{"total":${total},"players":[${rows.join(",")}]}`;
}

/** Runs a generator to its end, and yields to the event loop whenever it pauses. */
async function runInSteps<T>(steps: Generator<void, T>): Promise<T> {
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done) return step.value;
    await setImmediate();
  }
}

/** Responds once pending writes are on disk, or immediately on an in-memory node. */
function respondWhenDurable(
  { flush }: Api,
  c: Context,
  text: string,
): Response | Promise<Response> {
  const respond = (): Response => c.body(text, 200, JSON_TYPE);
  return flush === undefined ? respond() : flush().then(respond);
}

function errorResponse(c: Context, { status, message }: HttpError): Response {
  if (status === 401) c.header("www-authenticate", "Bearer");
  return c.json({ error: message }, status);
}

/** Returns the HTTP methods registered for a path. */
function methodsOf({ routes }: Hono, path: string): readonly string[] {
  const matching = routes.filter((route) =>
    new RegExp(`^${route.path.replace(":id", "[^/]+")}$`).test(path),
  );
  return [...new Set(matching.map(({ method }) => method))];
}

/** Detects a body from the headers, so that a request without one does not pay for a stream. */
function hasBody(c: Context): boolean {
  const { headers } = (c.env as HttpBindings).incoming;
  return Number(headers["content-length"]) > 0 || "transfer-encoding" in headers;
}

function streamOf(chunks: Iterable<string>): ReadableStream {
  // A client that reads as fast as the node writes never makes the stream wait for I/O.
  async function* paced(): AsyncGenerator<string> {
    for (const chunk of chunks) yield await setImmediate(chunk);
  }
  // The DOM types do not declare `ReadableStream.from` yet.
  const stream = NodeReadableStream.from(paced()) as ReadableStream<string>;
  return stream.pipeThrough(new TextEncoderStream());
}
