/**
 * A six-step gossip tutorial. Each step has preset settings and an explanation.
 *
 * @module
 */
import { DEFAULT_SETTINGS, type ManualFault, type Settings } from "./settings.ts";

/** The ID of a form control. */
export type ControlId = Exclude<keyof Settings, "lesson" | "faults"> | ManualFault["kind"];

export interface LessonStep {
  readonly title: string;
  readonly text: string;
  readonly settings: Partial<Settings>;
  /** Controls that first appear in this step. */
  readonly introduces: readonly ControlId[];
}

/** Text shown after the tutorial ends, or when the user opens a shared link to a run. */
export const FREE_PLAY: Pick<LessonStep, "title" | "text"> = {
  title: "Try it yourself",
  text: "Change any setting. Faults stay active until you end them. The URL encodes the entire run, so anyone who opens it sees the same result.",
};

/** The steps. `lesson_test.ts` checks their statements against the simulator. */
export const LESSON: readonly LessonStep[] = [
  {
    title: "Gossip spreads a secret",
    text: "Each circle is a robot. The blue one knows a secret: for now, a single word. The robots gossip: every round (0.1 s), each contacts a random peer and they share what they know. They converge when all know the secret. Press Play.",
    settings: { robots: 10, quietMs: 600, seed: "1" },
    introduces: ["robots"],
  },
  {
    title: "Push versus pull",
    text: "With push, a robot offers the word to its peer. With pull, it asks the peer for it. Push is slow to find the last few robots and needs 13 rounds here. Pull needs 10, and both together need 7.",
    settings: { robots: 40, exchange: "all", seed: "2" },
    introduces: ["exchange"],
  },
  {
    title: "Message loss",
    text: "The network now drops 30% of messages (red crosses). Nothing is retransmitted, but later rounds fill the gaps. The robots still converge, in about twice the time. Raise Loss to 90% to see them run out of time.",
    settings: { robots: 20, loss: 30, seed: "3" },
    introduces: ["loss"],
  },
  {
    title: "Partition and recovery",
    text: "The secret now has 20 words, one per robot. A partition drops every message between the two halves, so the chart stalls at 50%, below the dotted prediction for an intact network. After ten rounds the partition heals, and gossip fills in the rest.",
    settings: {
      robots: 20,
      words: 20,
      seed: "4",
      faults: [{ kind: "cut", fromMs: 0, toMs: 1000 }],
    },
    introduces: ["words", "cut"],
  },
  {
    title: "Quiet does not mean converged",
    text: "A robot that has the whole secret and learns nothing for three rounds is quiescent, and gets an outline. That says nothing about its peers: the right half becomes quiescent while the left half still lacks the word.",
    settings: {
      robots: 20,
      quietMs: 300,
      seed: "5",
      faults: [{ kind: "cut", fromMs: 0, toMs: 1500 }],
    },
    introduces: ["quietMs"],
  },
  {
    title: "Choosing a winner",
    text: "Quiescent robots race to claim a key in a shared store. Only one wins, here r6 (thick outline), and writes the secret to a file. Try killing r1 before you press Play: without its words, no robot can finish until you revive it.",
    settings: { robots: 10, words: 20, quietMs: 300, seed: "6" },
    introduces: ["kill"],
  },
];

/** Returns the preset settings of a step, counted from 1, or the defaults for step 0. */
export function presetOf(lesson: number): Settings {
  return { ...DEFAULT_SETTINGS, ...LESSON[lesson - 1]?.settings, lesson };
}

/**
 * Returns whether to show a control: once the lesson has introduced it, or if a shared link uses it
 * earlier.
 */
export function isRevealed(control: ControlId, settings: Settings): boolean {
  const { lesson, faults } = settings;
  if (lesson === 0) return true;
  if (LESSON.slice(0, lesson).some(({ introduces }) => introduces.includes(control))) return true;
  if (control === "cut" || control === "kill") return faults.some(({ kind }) => kind === control);
  return settings[control] !== presetOf(lesson)[control];
}
