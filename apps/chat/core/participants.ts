/**
 * Projection of participants and their display names.
 *
 * @module
 */
import { nodeOf } from "../../../lib/generation_name.ts";
import { compareEvents, insert } from "./causal_timeline.ts";
import type { ChatEvent, Joined, Named } from "./event.ts";
import type { NameOwners } from "./name_bindings.ts";
import type { Projection } from "./projection.ts";
import { skeletonOf } from "./text_rules.ts";

export interface Participant {
  /** Join and rename events, in causal order. */
  readonly names: (Joined | Named)[];
  /** The participant's latest event in causal order. */
  last: ChatEvent;
}

/** All participants, keyed by public key. */
export type Participants = Map<string, Participant>;

export const participants: Projection<Participants> = {
  create: () => new Map(),
  add(all, event) {
    const known = all.getOrInsert(nodeOf(event.author), { names: [], last: event });
    if (compareEvents(event, known.last) > 0) known.last = event;
    if ("name" in event) insert(known.names, event, compareEvents);
  },
  copy: (all) => new Map([...all].map(([id, each]) => [id, { ...each, names: [...each.names] }])),
};

/** Length of a key suffix. Generating a key with the same suffix takes about 2^72 attempts. */
const SUFFIX_CHARACTERS = 12;

/** A function that returns the display label for a participant id and name. */
export type Labeler = (id: string, name: string | undefined) => string;

/** Returns the display label of each participant. */
export function labelsOf(all: Participants, labelOf: Labeler): Map<string, string> {
  return new Map([...all].map(([id, { names }]) => [id, labelOf(id, names.at(-1)?.name)]));
}

/**
 * Creates a labeler. A name appears without a key suffix only for the key that it is bound to or,
 * if it is unbound, for its only claimant. A claim outlasts a rename, to prevent impersonation.
 */
export function createLabeler(all: Participants, bound: NameOwners = new Map()): Labeler {
  const claims = [...all].flatMap(([id, { names }]) =>
    names.map(({ name }) => ({ id, skeleton: skeletonOf(name) })),
  );
  const claimsByName = Map.groupBy(claims, ({ skeleton }) => skeleton);
  const owns = (id: string, skeleton: string): boolean =>
    bound.has(skeleton)
      ? bound.get(skeleton) === id
      : (claimsByName.get(skeleton)?.every((claim) => claim.id === id) ?? false);
  const suffixes = claims
    .filter(({ id, skeleton }) => !owns(id, skeleton))
    .map(({ id }) => skeletonOf(suffixOf(id)));
  return (id, name = "") => {
    const skeleton = skeletonOf(name);
    // Names cannot contain "#", but several scripts have a letter that resembles it.
    const isPlain = owns(id, skeleton) && !suffixes.some((suffix) => skeleton.includes(suffix));
    return isPlain ? name : `${name}#${suffixOf(id)}`;
  };
}

function suffixOf(id: string): string {
  return id.slice(0, SUFFIX_CHARACTERS);
}
