/**
 * A six-step gossip tutorial. Each step has preset settings and an explanation.
 *
 * @module
 */
import type { Settings } from "./settings.ts";

export interface LessonStep {
  readonly title: string;
  readonly text: string;
  readonly settings: Partial<Settings>;
}

/** Text shown after the tutorial ends, or when the user opens a shared link to a run. */
export const FREE_PLAY: Omit<LessonStep, "settings"> = {
  title: "Try it yourself",
  text: "Change any setting below while the simulation runs. The URL encodes the entire run, so anyone who opens it sees the same result.",
};

export const LESSON: readonly LessonStep[] = [
  {
    title: "One rumor",
    text: "One robot starts with a word. Ten times per second, each robot exchanges state with a random peer. There is no leader, yet the word soon reaches every robot.",
    settings: { robots: 10, quietMs: 600, seed: "1" },
  },
  {
    title: "Push versus pull",
    text: "With push, robots that have the word send it. With pull, robots that lack it request it. Push is faster at the start, pull near the end. Combining them halves the time.",
    settings: { robots: 40, exchange: "all", seed: "2" },
  },
  {
    title: "Message loss",
    text: "The network silently drops 30% of messages. No retransmission is needed, because the next exchange repairs the gap. Convergence is only slightly slower, as the dotted line predicts.",
    settings: { robots: 20, loss: 30, seed: "3" },
  },
  {
    title: "Partition and recovery",
    text: "The network is split in two, so each half learns only its own words. Once the partition heals, a single exchange between the halves starts the recovery: robots compare state and send the missing words.",
    settings: {
      robots: 20,
      words: 20,
      seed: "4",
      faults: [{ kind: "cut", fromMs: 50, toMs: 1000 }],
    },
  },
  {
    title: "Quiet does not mean converged",
    text: "A robot that learns nothing for three rounds assumes that gossip has finished and is drawn with an outline. Here that assumption is wrong: the other half has not received the word, yet one robot has already won.",
    settings: {
      robots: 20,
      quietMs: 300,
      seed: "5",
      faults: [{ kind: "cut", fromMs: 0, toMs: 1500 }],
    },
  },
  {
    title: "Choosing a winner",
    text: "Robots that are done race to claim the winner key. One succeeds and writes the secret to a file exactly once, even if it is killed while writing. Select a robot and kill it to see what happens.",
    settings: { robots: 10, words: 20, quietMs: 300, seed: "6" },
  },
];
