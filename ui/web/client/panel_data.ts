/**
 * The data of the secret and Redis panels of a run's live page and report.
 *
 * @module
 */

export interface PageSecret {
  readonly wordCount: number;
  /** Number of leading words whose positions the robots report. */
  readonly shownCount: number;
  /** Printable text of those words, or of fewer if they are long. Null if the secret is hidden. */
  readonly words: readonly string[] | null;
}

/** The words that one robot of a node knows from `atS` on. */
export interface KnownWordsRecord {
  readonly atS: number;
  readonly node: string;
  readonly robot: string;
  readonly isWinner: boolean;
  readonly count: number;
  /** Bit i % 8 of element i / 8 is set if the robot knows word i. Unused if it knows all words. */
  readonly bitset: ArrayLike<number>;
}

/** The words that one generation of a robot got from one message, or from its share. */
export interface Learning {
  readonly atS: number;
  readonly robot: string;
  readonly generation: number;
  /** Indexes of the new words, as ranges such as `0-4,7`. */
  readonly words: string;
  /** Number of words that the robot knew afterward. */
  readonly known: number;
  /** The sender of the message, or the robot itself if it has published the word. A share has none. */
  readonly from?: { readonly robot: string; readonly generation: number };
  /** Index of the message in the recording, unless its sender did not report it. */
  readonly message?: number | undefined;
}

/** The data with which a report shows the secret. */
export interface ReportWords {
  readonly secret: PageSecret;
  /** The records that do not follow from `learnings`. */
  readonly knownWords: readonly KnownWordsRecord[];
  /** In chronological order. Groups of robots record none. */
  readonly learnings: readonly Learning[];
}

/** A snapshot of a run's streams, queues and winner key. */
export interface RedisState {
  /** Number of unread entries in the longest inboxes, in the order of their robots. */
  readonly inboxes: readonly (readonly [name: string, entries: number])[];
  readonly inboxCount: number;
  readonly inboxEntries: number;
  /** The tick queue of each host, or null if timers drive the ticks. */
  readonly tickQueues: readonly TickQueueState[] | null;
  readonly supervision: { readonly isPaused: boolean; readonly waiting: number };
  /** The most recent jobs of the supervision queue, newest first. */
  readonly restartJobs: readonly RestartJobState[];
  readonly winner: { readonly key: string; readonly value: string | null };
}

export interface TickQueueState {
  readonly name: string;
  readonly host: string;
  readonly state: "running" | "paused" | "stopped";
  /** Number of jobs that the queue's scheduler has created. */
  readonly jobs: number;
}

export interface RestartJobState {
  readonly id: string;
  readonly robot: string;
  readonly reason: string;
  readonly state: "waiting" | "completed" | "failed";
}
