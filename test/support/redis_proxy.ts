/**
 * A proxy in front of a real Redis, which imitates a managed service: it answers commands with errors
 * of its own, and sends notices.
 *
 * @module
 */
import { once } from "node:events";
import { type AddressInfo, createConnection, createServer, type Socket } from "node:net";
import { onTestFinished } from "vitest";

import { CommandReader } from "../../workbench/programs/redis/resp.ts";

/**
 * Redis gets this unknown command in place of a refused one. Its error marks the place of the proxy's
 * reply among the others, even in a transaction.
 */
const PLACEHOLDER = "refused-by-proxy";
const PLACEHOLDER_REPLY = new RegExp(`-ERR unknown command .${PLACEHOLDER}[^\\r]*`, "g");

export interface RedisProxy {
  readonly url: string;
  /** The open connections of its clients. */
  readonly clients: ReadonlySet<Socket>;
}

/**
 * Starts a proxy that stops when the test finishes.
 *
 * @param refuse Returns the error reply for a command, or `undefined` to pass it on.
 * @param rewrite Changes the replies of Redis, without changing their length.
 */
export async function startRedisProxy(
  redisUrl: string,
  refuse: (command: readonly string[], client: Socket) => string | undefined,
  rewrite = (replies: string): string => replies,
): Promise<RedisProxy> {
  const url = new URL(redisUrl);
  const upstream = { host: url.hostname, port: Number(url.port), noDelay: true };
  const clients = new Set<Socket>();
  const server = createServer({ noDelay: true }, (client) => {
    const redis = createConnection(upstream).setEncoding("latin1");
    const reader = new CommandReader();
    const refusals: string[] = [];
    let unsent = "";
    clients.add(client);
    redis.on("error", () => {}).on("close", () => client.destroy());
    client.on("error", () => {}).on("close", () => (clients.delete(client), redis.destroy()));
    client.on("data", (data: Buffer) => {
      const commands = reader.read(data).map((command) => {
        const refusal = refuse(command, client);
        if (refusal !== undefined) refusals.push(`-${refusal}`);
        return encode(refusal === undefined ? command : [PLACEHOLDER]);
      });
      redis.write(commands.join(""), "latin1");
    });
    redis.on("data", (text: string) => {
      unsent += text;
      if (!unsent.endsWith("\r\n")) return;
      const replies = unsent.replaceAll(PLACEHOLDER_REPLY, () => refusals.shift()!);
      unsent = "";
      client.write(rewrite(replies), "latin1");
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => {
    server.close();
    for (const client of clients) client.destroy();
  });
  url.port = String((server.address() as AddressInfo).port);
  return { url: url.href, clients };
}

export interface Outage {
  readonly refuse: (command: readonly string[]) => string | undefined;
  readonly hasBegun: () => boolean;
}

/** Refuses every command for `durationMs`, once commands have matched all `triggers` in order. */
export function outage(reply: string, durationMs: number, triggers: readonly RegExp[]): Outage {
  const remaining = [...triggers];
  let endMs: number | undefined;
  return {
    hasBegun: () => endMs !== undefined,
    refuse: (command) => {
      if (remaining[0]?.test(command.join(" "))) remaining.shift();
      if (remaining.length > 0) return undefined;
      endMs ??= performance.now() + durationMs;
      return performance.now() < endMs ? reply : undefined;
    },
  };
}

function encode(words: readonly string[]): string {
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;
}
