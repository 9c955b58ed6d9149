/**
 * Goal: what is held of lives that have ended reaches everybody, although no version vector names them.
 */
import { describe, expect, test } from "vitest";

import { KvMap } from "../../../robots/crdt/kv_map.ts";
import { exceedsVersions } from "../../../robots/crdt/version_vector.ts";
import { seededRandom } from "../../../robots/engine/random.ts";
import { delta } from "../../../robots/reconcile/delta.ts";
import { Reconcilable } from "../../../robots/reconcile/reconcilable.ts";
import {
  areEqual,
  conversationsUntilEqual,
  idleBytes,
  NARROW,
  sidesOf,
  WIDE,
} from "../../support/converse.ts";
import { talk } from "../../support/talk.ts";
import { CONTENT } from "../../support/version_states.ts";

const GENERATIONS = 20;

/** What is left when each life of `a` has written `keys` keys, of which the next one replaces a half. */
function survivor(node: string, keys: number): KvMap {
  const map = new KvMap(node);
  for (let generation = 1; generation <= GENERATIONS; generation++) {
    const writer = new KvMap(`a.${generation.toString(36)}`);
    for (const key of map.keys()) writer.join(map.entry(key)!, 1000 * generation);
    for (let i = 0; i < keys; i++)
      writer.set(`${generation + (i % 2)} ${i}`, CONTENT, 1000 * generation);
    for (const key of writer.keys()) map.join(writer.entry(key)!, 1000 * generation);
  }
  return map;
}

/** One who remembers no life of `a`, and one who has heard of the first ones. */
function pair(keys: number): [Reconcilable, Reconcilable] {
  const knowing = survivor("b.1", keys);
  const joining = new KvMap("c.1");
  for (const key of knowing.keys()) {
    if (key < "11") joining.join(knowing.entry(key)!, 1e6);
  }
  joining.set("own", CONTENT, 1e6);
  expect(knowing.forgetGenerations("a", GENERATIONS)).toBe(true);
  expect(knowing.versions.seen()).toEqual(new Map([["a.", GENERATIONS]]));
  return [new Reconcilable(knowing), new Reconcilable(joining)];
}

function areLevel(a: Reconcilable, b: Reconcilable): boolean {
  const [mine, theirs] = [a, b].map(({ entries }) => entries.versions!.seen());
  return !exceedsVersions(mine!, theirs!) && !exceedsVersions(theirs!, mine!);
}

describe("lives that have ended", () => {
  test.each(["joins", "is asked"])("are no gap for one who %s", (how) => {
    const [knowing, joining] = pair(10);
    const sides = sidesOf(delta, knowing, joining, WIDE);
    if (how === "joins") sides.reverse();
    talk(...sides);
    expect(areEqual(knowing, joining)).toBe(true);
    talk(...sides);
    expect(areLevel(knowing, joining)).toBe(true);
    expect(joining.entries.versions!.seen().size).toBe(2);
    expect(idleBytes(delta, knowing, joining)).toBeLessThan(25);
  });

  test("come over in small messages of which some get lost", () => {
    const random = seededRandom("1");
    for (let run = 0; run < 10; run++) {
      const states = pair(20 + run);
      const sides = sidesOf(delta, ...states, NARROW);
      const link = { random, loss: 0.3, duplicate: 0.1, reorder: 0.2 };
      conversationsUntilEqual(states, sides, link, 200);
      for (let i = 0; i < 3; i++) talk(...(sides.toReversed() as typeof sides));
      expect(areEqual(...states)).toBe(true);
      expect(areLevel(...states)).toBe(true);
    }
  });
});
