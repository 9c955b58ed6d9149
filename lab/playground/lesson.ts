/**
 * A six-step gossip tutorial. Each step has preset settings and an explanation.
 *
 * @module
 */
import { formatThousands, pluralize } from "../../lib/format.ts";
import { EXAMPLES, exampleSettings } from "./examples.ts";
import {
  crashRateOf,
  DEFAULT_SETTINGS,
  type ManualFault,
  ROUND_S,
  type Settings,
  toFragment,
} from "./settings.ts";

/** The ID of a form control. */
export type ControlId =
  | Exclude<keyof Settings, "lesson" | "faults" | "isEditing" | "parameters">
  | ManualFault["kind"];

export interface LessonStep {
  readonly title: string;
  /** Returns the setup, as the user has changed it, and a question. It must not reveal what happens. */
  text(settings: Settings): string;
  /** The answer for the step's own settings, which appears once playback has shown it. */
  readonly conclusion: string;
  readonly settings: Partial<Settings>;
  /** Controls that first appear in this step. */
  readonly introduces: readonly ControlId[];
  /** Labels of the legend entries that first appear in this step. */
  readonly legend?: readonly string[];
}

/** Text shown while the editor is open. */
export const EDITING: Readonly<Record<"title" | "text", string>> = {
  title: "Edit a protocol",
  text: "Change the code and press Run. To share your code, download it, because links omit it.",
};

/** The steps. `lesson_test.ts` checks their statements against the simulator. */
export const LESSON: readonly LessonStep[] = [
  {
    title: "Gossip spreads a secret",
    text: () =>
      "In hearsay, robots gossip. The blue one knows a secret, for now a single word. Every round, each robot contacts a random peer and they share what they know. How many rounds until all know it? Press Play.",
    conclusion: "When all know the secret, the robots have converged.",
    settings: { robots: 10, quietMs: 600, seed: "1" },
    introduces: ["robots"],
    legend: ["words known", "predicted"],
  },
  {
    title: "Push versus pull",
    text: ({ exchange }) =>
      `With push, a robot offers the word to its peer. With pull, it asks the peer for it. With push-pull, it does both. ${exchange === "all" ? "Which is fastest" : `How fast is ${exchange}`}? Press Play.`,
    conclusion:
      "Push is slow to find the last few robots, whereas with pull they ask for the word themselves.",
    settings: { robots: 40, exchange: "all", seed: "2" },
    introduces: ["exchange"],
  },
  {
    title: "Message loss",
    text: ({ loss }) =>
      loss > 0
        ? `The network now drops ${loss}% of the messages at random (red crosses), and nothing is retransmitted. Can the word still reach every robot? Press Play.`
        : "The network drops no messages. How long does the word take to reach every robot? Press Play.",
    conclusion:
      "Later rounds fill the gaps. With 30% loss, that takes about twice as long as without. Now set Loss to 50%.",
    settings: { robots: 20, loss: 30, seed: "3" },
    introduces: ["loss"],
    legend: ["dropped"],
  },
  {
    title: "Partition and recovery",
    text: ({ words, robots, faults }) =>
      `The secret now has ${pluralize(words, "word")}, ${words === robots ? "one per robot" : "and a word starts on only one robot"}. ${describeCuts(faults)}. How much can a robot learn? Press Play.`,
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
    title: "Finding an average",
    text: () =>
      "Gossip can also compute. Each robot starts with its own number. In every round, it gives half of what it holds to a random peer, and shows its estimate of the average. Will they agree? Press Play.",
    conclusion:
      "No robot has seen all the numbers. This is push-sum, and it relies on every message. Now set Loss to 30%.",
    settings: { ...EXAMPLES["push-sum"]!.settings, protocol: "push-sum" },
    introduces: [],
    legend: ["messages per second"],
  },
  {
    title: "Detecting a failure",
    text: (settings) =>
      `${describeCrashes(settings)}. Every ten rounds, each robot pings just one peer, and gossips if it gets no answer. Who finds out, and how? Press Play.`,
    conclusion:
      "This is SWIM. A suspicion spreads fast, but the verdict waits, so that a slow robot has time to object.",
    settings: { ...EXAMPLES["swim"]!.settings, protocol: "swim" },
    introduces: [],
    legend: ["crashed for good"],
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

/** Returns the settings of a step, counted from 1. Step 0 is outside the lesson, and has the protocol's example. */
export function presetOf(lesson: number, protocol = DEFAULT_SETTINGS.protocol): Settings {
  const step = LESSON[lesson - 1];
  return step ? { ...DEFAULT_SETTINGS, ...step.settings, lesson } : exampleSettings(protocol);
}

/** Returns whether the settings are still those of their step or example. */
export function isPreset(settings: Settings): boolean {
  return toFragment(settings) === toFragment(presetOf(settings.lesson, settings.protocol));
}

/** Leaves the lesson if the step's text is about another kind of run, as an edited link can cause. */
export function withFittingLesson(settings: Settings): Settings {
  const preset = presetOf(settings.lesson);
  const names = ["protocol", "isEditing", "topology", "publishEveryMs"] as const;
  const fits = names.every((name) => settings[name] === preset[name]);
  return fits ? settings : { ...settings, lesson: 0 };
}

/** Returns the labels of the legend entries that a step shows, or `undefined` to show all. */
export function legendOf(lesson: number): string[] | undefined {
  return lesson === 0 ? undefined : LESSON.slice(0, lesson).flatMap(({ legend = [] }) => legend);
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

function describeCuts(faults: readonly ManualFault[]): string {
  const spans = faults
    .filter(({ kind }) => kind === "cut")
    .map(
      ({ fromMs, toMs }) => `from round ${roundAt(fromMs)} ${toMs ? `to ${roundAt(toMs)}` : "on"}`,
    );
  if (spans.length === 0) return "There is no partition";
  return `A partition drops every message between the two halves ${spans.join(" and ")}`;
}

function describeCrashes(settings: Settings): string {
  const count = Math.round(crashRateOf(settings) * settings.robots);
  if (count === 0) return "No robot crashes";
  const who = count === 1 ? "One robot crashes" : `${count} robots crash`;
  return `${who} in round ${roundAt(settings.crashAtMs)}, without telling anyone`;
}

function roundAt(timeMs: number): string {
  return formatThousands(timeMs / 1000 / ROUND_S, 1);
}
