/**
 * The run and the explanation that open when the user chooses a protocol. With the default settings,
 * most protocols would have nothing to show.
 *
 * @module
 */
import { DEFAULT_SETTINGS, type Settings } from "./settings.ts";

export interface Example {
  readonly title: string;
  /** How the protocol works. It must be true for all settings. */
  readonly text: string;
  /** What to watch in this run. It is hidden once the settings differ from the example's. */
  readonly watch: string;
  /** A change that the page's controls can make. It must not predict the result. */
  readonly suggestion: string;
  readonly settings: Partial<Settings>;
  /** Whether playback includes the warm-up of a stream, in which no word exists yet. */
  readonly playsWarmUp?: true;
  /** Longest playback in seconds, if the usual limit would make it too fast to follow. */
  readonly playbackSMax?: number;
}

/** The example of each protocol. `lesson_test.ts` checks their statements against the simulator. */
export const EXAMPLES: Readonly<Record<string, Example>> = {
  "anti-entropy": {
    title: "Anti-entropy",
    text: "In every round, each robot compares what it knows with a random peer.",
    watch: "Watch the word reach everyone, although 30% of the messages are dropped.",
    suggestion: "Try more Loss, press Partition, or choose another protocol.",
    settings: { robots: 40, loss: 30 },
  },
  rumor: {
    title: "Rumor mongering",
    text: "An infected robot passes the word on until k peers in a row already knew it, and is then removed.",
    watch: "Watch the rumor stop while a few robots are still susceptible.",
    suggestion: "Set k to 4: does it reach everyone?",
    settings: { robots: 100, seed: "2" },
  },
  flood: {
    title: "Flooding",
    text: "Each robot forwards a new word once, to all of its other neighbors.",
    watch: "Watch the wave cross the grid, and reach most robots twice.",
    suggestion: "Set Loss to 30%: how far does it get?",
    settings: { robots: 100, topology: "grid", delayMs: 50 },
  },
  plumtree: {
    title: "A tree from duplicates",
    text: "A robot floods each word over its links, but prunes a link that delivers a duplicate.",
    watch: "Watch the first word turn the grid into a tree, which later words follow.",
    suggestion: "Set Loss to 10%: does every word still arrive?",
    settings: { robots: 20, topology: "grid", words: 5, publishEveryMs: 1000, delayMs: 40 },
    playbackSMax: 45,
  },
  gossipsub: {
    title: "Building a mesh",
    text: "Each robot forwards words to about D neighbors, its mesh, and only announces them to others.",
    watch: "Watch the mesh form, and carry words from round 50 on.",
    suggestion: "Set D to 6: how many links does the mesh get?",
    settings: {
      robots: 20,
      words: 8,
      publishEveryMs: 500,
      delayMs: 50,
      parameters: { D: "3", floodPublish: "false" },
    },
    playsWarmUp: true,
  },
  "push-sum": {
    title: "Averaging",
    text: "In every round, each robot sends half of its sum and weight to a peer, and shows their ratio.",
    watch: "Watch the numbers 1 to 10 approach their average, 5.5.",
    suggestion: "Set Loss to 30%: on what do the robots agree?",
    settings: {},
  },
  cyclon: {
    title: "Sampling peers",
    text: "Each robot knows a few peers, and keeps swapping them with others.",
    watch:
      "Watch the ring become a random graph, which then forgets the robots that crash in round 15.",
    suggestion: "Set Loss to 30%: does the overlay stay connected?",
    settings: {
      robots: 20,
      topology: "ring",
      crash: 20,
      crashAtMs: 1500,
      parameters: { size: "3", swap: "2", rounds: "30" },
    },
  },
  swim: {
    title: "Detecting failures",
    text: "Robots ping each other, and gossip a suspicion if a peer does not answer.",
    watch:
      "Watch one robot crash in round 10, and the suspicion, drawn as arrows, spread and become a verdict.",
    suggestion: "Set Loss to 30%: do arrows point to healthy robots too?",
    settings: { robots: 20, crash: 5, crashAtMs: 1000 },
  },
  raft: {
    title: "Electing a leader",
    text: "A follower that hears no heartbeat for a random timeout asks for votes, and leads if a majority agrees.",
    watch: "Watch the leader get killed, and the others elect a new one. Each arrow is a vote.",
    suggestion: "Set max to 155: how long is there no leader?",
    settings: { robots: 5, delayMs: 5 },
  },
};

/** Returns the settings with which a protocol opens. */
export function exampleSettings(protocol: string): Settings {
  return { ...DEFAULT_SETTINGS, ...EXAMPLES[protocol]?.settings, protocol };
}
