/**
 * Projection of participants and their display names. A name belongs to the first participant who
 * uses it.
 *
 * @module
 */
import { nodeOf } from "../../../robots/crdt/generations.ts";
import { compareEvents, insert } from "./causal_timeline.ts";
import type { ChatEvent, Joined, Named } from "./event.ts";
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
    const id = nodeOf(event.author);
    const known = all.get(id) ?? { names: [], last: event };
    all.set(id, known);
    if (compareEvents(event, known.last) > 0) known.last = event;
    if ("name" in event) insert(known.names, event, compareEvents);
  },
  copy: (all) => new Map([...all].map(([id, each]) => [id, { ...each, names: [...each.names] }])),
};

/** Length of the public key suffix used to tell apart participants with the same name. */
const SUFFIX_CHARACTERS = 4;

/** Returns the display label of each participant. */
export function labelsOf(all: Participants, labelOf = createLabeler(all)): Map<string, string> {
  return new Map([...all].map(([id, { names }]) => [id, labelOf(id, names.at(-1)?.name)]));
}

/**
 * Returns a function that computes the display label for a participant id and name. A name stays
 * reserved after its owner changes names, to prevent impersonation.
 */
export function createLabeler(all: Participants): (id: string, name: string | undefined) => string {
  const owners = new Map<string, { readonly id: string; readonly taken: ChatEvent }>();
  for (const [id, { names }] of all) {
    for (const taken of names) {
      const skeleton = skeletonOf(taken.name);
      const owner = owners.get(skeleton);
      if (owner === undefined || compareEvents(taken, owner.taken) < 0)
        owners.set(skeleton, { id, taken });
    }
  }
  return (id, name = "") =>
    owners.get(skeletonOf(name))?.id === id ? name : `${name}#${id.slice(0, SUFFIX_CHARACTERS)}`;
}
