/**
 * Packs recorded data for embedding in a page.
 *
 * @module
 */
import { gzipSync } from "node:zlib";
import { stringifyJson } from "../../lib/json.ts";
import type { RunBlock } from "./client/run.ts";
import type { Html } from "./html.ts";
import { dataElement } from "./page.ts";

/**
 * Embeds robot and message data separately, so that the page can show the robots before it has
 * loaded all messages.
 */
export function runElements({ robots, messages }: RunBlock): Html[] {
  const parts = [
    ["robots", robots, robots.robots.length + (robots.rounds?.length ?? 0)],
    ["messages", messages, messages.outcomes.length],
  ] as const;
  return parts
    .filter(([, , events]) => events > 0)
    .map(([name, block]) => dataElement(`class="${name}-block"`, pack(block)));
}

/**
 * Encodes a value as base64 gzipped JSON. The output is deterministic, because Node sets the gzip
 * timestamp to zero.
 */
export function pack(value: unknown): string {
  return gzipSync(stringifyJson(value)).toString("base64");
}
