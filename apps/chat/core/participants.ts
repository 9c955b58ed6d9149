/**
 * Who takes part, and how they are called: a name belongs to who took it first.
 *
 * @module
 */
import { nodeOf } from "../../../robots/crdt/lives.ts";
import { compareEvents, insert } from "./causal_timeline.ts";
import type { ChatEvent, Joined, Named } from "./event.ts";
import type { Projection } from "./projection.ts";
import { skeletonOf } from "./text_rules.ts";

export interface Participant {
  /** Events that gave it a name, in causal order. */
  readonly names: (Joined | Named)[];
  /** The last one, in causal order. */
  last: ChatEvent;
}

/** By public key. */
export type Participants = Map<string, Participant>;

export const participants: Projection<Participants> = {
  begin: () => new Map(),
  add(all, event) {
    const id = nodeOf(event.author);
    const known = all.get(id) ?? { names: [], last: event };
    all.set(id, known);
    if (compareEvents(event, known.last) > 0) known.last = event;
    if ("name" in event) insert(known.names, event, compareEvents);
  },
  copy: (all) => new Map([...all].map(([id, each]) => [id, { ...each, names: [...each.names] }])),
};

/** Characters of the key behind a name that somebody else had first. */
const SUFFIX_CHARACTERS = 4;

/** How each participant is shown. */
export function labelsOf(all: Participants, labelOf = labeller(all)): Map<string, string> {
  return new Map([...all].map(([id, { names }]) => [id, labelOf(id, names.at(-1)?.name)]));
}

/**
 * How a participant is shown under one of its names. Who took a name first keeps it, also under another name: else
 * somebody could wait for it, and be taken for the first one.
 */
export function labeller(all: Participants): (id: string, name: string | undefined) => string {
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
