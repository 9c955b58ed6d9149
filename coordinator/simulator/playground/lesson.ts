/**
 * Six short steps through gossip: each sets the robots up and says what to look at.
 *
 * @module
 */
import type { Settings } from "./settings.ts";

export interface LessonStep {
  readonly title: string;
  readonly text: string;
  readonly settings: Partial<Settings>;
}

/** After the lesson, and for whoever opens a link to a run. */
export const FREE_PLAY: Omit<LessonStep, "settings"> = {
  title: "Try it yourself",
  text: "Everything below can be changed while robots talk. The address of this page has the whole run: whoever opens it sees the same.",
};

export const LESSON: readonly LessonStep[] = [
  {
    title: "One rumour",
    text: "One robot knows a word. Ten times a second each robot calls another one, chosen by chance, and they tell each other what they know. Nobody is in charge, and soon everybody knows it.",
    settings: { robots: 10, quietMs: 600, seed: "1" },
  },
  {
    title: "Push against pull",
    text: "Push: whoever knows the word tells it. Pull: whoever lacks it asks. Push is quick while few know it, pull when few are left. Together they need half the time.",
    settings: { robots: 40, exchange: "all", seed: "2" },
  },
  {
    title: "Messages get lost",
    text: "Three messages in ten vanish, and nobody notices. Nothing is sent again: the next call says it all anyway. It only takes a little longer, as the dotted line expects.",
    settings: { robots: 20, loss: 30, seed: "3" },
  },
  {
    title: "A cut, and how it heals",
    text: "Two halves cannot hear each other, so each learns only its own words. When the cut is over, one call across is enough to begin: robots compare what they know and send what the other lacks.",
    settings: {
      robots: 20,
      words: 20,
      seed: "4",
      strikes: [{ kind: "cut", fromMs: 50, toMs: 1000 }],
    },
  },
  {
    title: "The quiet period that lies",
    text: "A robot that has heard nothing new for three rounds believes that all is said: it gets a line around it. Here every one of them is wrong: the other half knows nothing. One has even won. Silence proves nothing.",
    settings: {
      robots: 20,
      quietMs: 300,
      seed: "5",
      strikes: [{ kind: "cut", fromMs: 0, toMs: 1500 }],
    },
  },
  {
    title: "Who wins",
    text: "Robots that are done claim to be the first. One claim wins, and its robot writes the secret down, exactly once, even if it is killed while it does. Choose a robot and kill it.",
    settings: { robots: 10, words: 20, quietMs: 300, seed: "6" },
  },
];
