/**
 * Helpers for running `hearsay scores` nodes in the test process.
 *
 * @module
 */
import { onTestFinished } from "vitest";
import { type ScoresOptions, ScoresServer } from "../../apps/scores/server.ts";
import { eventually } from "./eventually.ts";

/** Starts a node and stops it when the test ends. */
export async function openScores(options: Partial<ScoresOptions> = {}): Promise<ScoresServer> {
  const defaults = { id: "node1", host: "127.0.0.1", port: 0, peers: [], intervalMs: 2000 };
  const server = await ScoresServer.open({ ...defaults, ...options });
  let isClosed = false;
  const close = server.close.bind(server);
  server.close = () => {
    isClosed = true;
    return close();
  };
  onTestFinished(() => (isClosed ? undefined : server.close()));
  return server;
}

/** Starts `count` nodes. Each uses the nodes started before it as seed peers. */
export async function openCluster(
  count: number,
  options: Partial<ScoresOptions> = {},
): Promise<readonly ScoresServer[]> {
  const nodes: ScoresServer[] = [];
  for (let i = 1; i <= count; i++) {
    const peers = nodes.map(({ url }) => url.slice(0, -1));
    nodes.push(await openScores({ id: `node${i}`, peers, ...options }));
  }
  return nodes;
}

/** Waits for the wall clock to advance, so that a node opened afterward counts as the newer one. */
export function nextMillisecond(): Promise<void> {
  const startMs = Date.now();
  return eventually(() => Date.now() > startMs);
}

export interface HttpResult {
  readonly status: number;
  readonly text: string;
  readonly headers: Headers;
}

/** Sends an HTTP request given as a line such as `PUT /players/alice`. */
export async function send(
  { url }: ScoresServer,
  line: string,
  init: RequestInit = {},
): Promise<HttpResult> {
  const [method, path] = line.split(" ") as [string, string];
  const response = await fetch(new URL(path, url), { method, ...init });
  return { status: response.status, text: await response.text(), headers: response.headers };
}
