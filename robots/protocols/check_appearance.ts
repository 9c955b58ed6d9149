/**
 * Checks what a protocol's `show` returns.
 *
 * @module
 */
import { formatThousands, quote, quoteNumber } from "../../lib/format.ts";
import { type Appearance, LINKS_MAX } from "../../lib/gossip/appearance.ts";
import { isObject } from "../../lib/json.ts";
import { checkProperties } from "./choice.ts";

type RobotRange = { readonly robotCount: number; readonly canGrow: boolean };

/** The name of a state must fit in a legend on a phone. */
const STATE_CHARACTERS_MAX = 32;

const APPEARANCE_FIELDS = ["value", "links"];

/** Validates and copies the result of `show` on the robot with the number `id`. */
export function toAppearance(result: unknown, id: number, run: RobotRange): Appearance {
  if (!isObject(result) || Symbol.iterator in result)
    throw new Error(
      `show must return an object, as in show: () => ({ value: 1, links: [2, 3] }), got ${result instanceof Map || result instanceof Set ? `a ${result.constructor.name}` : quote(result)}`,
    );
  checkProperties(result, APPEARANCE_FIELDS, "the result of show");
  const value = result["value"] ?? undefined;
  const links = result["links"] ?? undefined;
  const isState = typeof value === "string" && value !== "";
  if (isState && value.length > STATE_CHARACTERS_MAX)
    throw new Error(
      `the value from show must have at most ${STATE_CHARACTERS_MAX} characters, got ${formatThousands(value.length)}`,
    );
  if (value !== undefined && !isState && !Number.isFinite(value))
    throw new Error(
      `the value from show must be a finite number, the name of a state, or undefined, got ${quote(value)}`,
    );
  return {
    ...(value !== undefined && { value: value as number | string }),
    ...(links !== undefined && toLinks(links as Iterable<number>, id, run)),
  };
}

function toLinks(links: Iterable<number>, id: number, run: RobotRange): Appearance {
  if (typeof links !== "object" || typeof links?.[Symbol.iterator] !== "function")
    throw new Error(`the links from show must be a list such as [2, 3], got ${quote(links)}`);
  const peers = new Set<number>();
  let count = 0;
  for (const peer of links) {
    if (++count > LINKS_MAX) break;
    if (!(Number.isInteger(peer) && peer >= 1 && (peer <= run.robotCount || run.canGrow)))
      throw new Error(
        `the links from show must be robot numbers from 1 to ${run.robotCount}, got ${quoteNumber(peer)}`,
      );
    if (peer !== id) peers.add(peer);
  }
  return {
    ...(peers.size > 0 && { links: [...peers].sort((a, b) => a - b) }),
    ...(count > LINKS_MAX && { hasMoreLinks: true }),
  };
}
