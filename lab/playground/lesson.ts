/**
 * A six-step gossip tutorial. Each step has preset settings and an explanation.
 *
 * @module
 */
import type { SimulationStep } from "../simulator/step.ts";
import { DEFAULT_SETTINGS, type ManualFault, type Settings } from "./settings.ts";

/** The ID of a form control. */
export type ControlId =
  | Exclude<keyof Settings, "lesson" | "faults" | "isEditing" | "parameters">
  | ManualFault["kind"];

export interface LessonStep {
  readonly title: string;
  /** The setup and a question. It must not reveal what happens. */
  readonly text: string;
  /** The answer, which appears once playback has shown it. */
  readonly conclusion: string;
  /** Text shown while a robot is down that the user killed at the start of the run. */
  readonly afterKill?: string;
  /** Whether playback continues to the end of the run, rather than stopping at convergence. */
  readonly needsWinner?: true;
  readonly settings: Partial<Settings>;
  /** Controls that first appear in this step. */
  readonly introduces: readonly ControlId[];
  /** Labels of the legend entries that first appear in this step. */
  readonly legend?: readonly string[];
}

/** Text shown after the tutorial ends, or when the user opens a shared link to a run. */
export const FREE_PLAY: Pick<LessonStep, "title" | "text"> = {
  title: "Try it yourself",
  text: "Change any setting, or edit a protocol. Faults stay active until you end them. The URL encodes the entire run, so anyone who opens it sees the same result.",
};

/** Text shown while the editor is open. */
export const EDITING: typeof FREE_PLAY = {
  title: "Edit a protocol",
  text: "Change the code and press Run. A link carries the settings but never the code, so download the file to share it.",
};

/** The steps. `lesson_test.ts` checks their statements against the simulator. */
export const LESSON: readonly LessonStep[] = [
  {
    title: "Gossip spreads a secret",
    text: "In hearsay, robots gossip. The blue one knows a secret, for now a single word. Every round, each robot contacts a random peer and they share what they know. How many rounds until all know it? Press Play.",
    conclusion: "When all know the secret, the robots have converged.",
    settings: { robots: 10, quietMs: 600, seed: "1" },
    introduces: ["robots"],
    legend: ["words known", "predicted"],
  },
  {
    title: "Push versus pull",
    text: "With push, a robot offers the word to its peer. With pull, it asks the peer for it. With push-pull, it does both. Which is fastest? Press Play.",
    conclusion:
      "Push is slow to find the last few robots, whereas with pull they ask for the word themselves.",
    settings: { robots: 40, exchange: "all", seed: "2" },
    introduces: ["exchange"],
  },
  {
    title: "Message loss",
    text: "The network now drops messages at random (red crosses), and nothing is retransmitted. Can the word still reach every robot? Press Play.",
    conclusion:
      "Later rounds fill the gaps. With 30% loss, that takes about twice as long as without. Now set Loss to 50%.",
    settings: { robots: 20, loss: 30, seed: "3" },
    introduces: ["loss"],
    legend: ["dropped"],
  },
  {
    title: "Partition and recovery",
    text: "The secret now has 20 words, one per robot. For the first ten rounds, a partition drops every message between the two halves. How much can a robot learn? Press Play.",
    conclusion:
      "The chart stalls at 50%, below the dotted prediction for an intact network. Once the partition heals, gossip fills in the rest.",
    settings: {
      robots: 20,
      words: 20,
      seed: "4",
      faults: [{ kind: "cut", fromMs: 0, toMs: 1000 }],
    },
    introduces: ["words", "cut"],
  },
  {
    title: "Does quiet mean converged?",
    text: "A robot that has the secret and learns nothing for three rounds is quiescent, and gets an outline. This time, the partition lasts 15 rounds. Does an outline mean that all robots are done? Press Play.",
    conclusion:
      "Quiet does not mean converged: during the partition, the left half became quiescent while the right half lacked the word.",
    settings: {
      robots: 20,
      quietMs: 300,
      seed: "5",
      faults: [{ kind: "cut", fromMs: 0, toMs: 1500 }],
    },
    introduces: ["quietMs"],
    legend: ["quiescent"],
  },
  {
    title: "Choosing a winner",
    text: "Quiescent robots race to claim a key in a shared store. A robot that gets it writes the secret to a file. How many will? Press Play.",
    conclusion:
      "Only one wins, here r6 (thick outline). Now press Kill to repeat the run with one robot down.",
    afterKill: "Without that robot's words, no robot can finish. Press Revive to bring it back.",
    needsWinner: true,
    settings: { robots: 10, words: 20, quietMs: 300, seed: "6" },
    introduces: ["kill"],
    legend: ["down", "winner"],
  },
];

/** The secret of a run is the first words of this text, repeated if necessary. */
const SECRET_TEXT =
  "Psst! Robots pass on whatever they hear, one small piece at a time, until a rumor is known to all.";

/** Returns the words of a secret, each followed by a space. */
export function secretWords(count: number): string[] {
  const words = SECRET_TEXT.split(" ");
  return Array.from({ length: count }, (_, i) => `${words[i % words.length]} `);
}

/** Returns the preset settings of a step, counted from 1, or the defaults for step 0. */
export function presetOf(lesson: number): Settings {
  return { ...DEFAULT_SETTINGS, ...LESSON[lesson - 1]?.settings, lesson };
}

/** Returns the labels of the legend entries that a step shows, or `undefined` to show all. */
export function legendOf(lesson: number): string[] | undefined {
  return lesson === 0 ? undefined : LESSON.slice(0, lesson).flatMap(({ legend = [] }) => legend);
}

/** Returns the kinds of simulation steps not to draw, because the lesson explains them later. */
export function hiddenKindsOf(lesson: number): SimulationStep["kind"][] {
  const legend = legendOf(lesson);
  if (legend === undefined || legend.includes("winner")) return [];
  return legend.includes("quiescent") ? ["wrote"] : ["done", "wrote"];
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
