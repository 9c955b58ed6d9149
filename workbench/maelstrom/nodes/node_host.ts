/**
 * Interface for hosting nodes, either as child processes or as a module in virtual time.
 *
 * @module
 */
import type { Message } from "../../node/message.ts";
import type { Envelope } from "../network/envelope.ts";

/** An unexpected node exit. */
export interface Crash {
  readonly node: string;
  readonly atNs: number;
  /** Reason for the exit, such as `exit code 1`, `signal SIGSEGV` or `cannot start: …`. */
  readonly how: string;
  /** The exit code of a process, or the system error that kept it from starting, such as `ENOENT`. */
  readonly code?: number | string | undefined;
  /** An excerpt of the node's log: its last errors and its last lines. */
  readonly lastLines: readonly string[];
}

/** Node output that is not a valid message. */
export interface BadOutput {
  readonly node: string;
  readonly atNs: number;
  /**
   * One-based line number in the node's output, or 0 if the problem is not tied to a line (for
   * example, the node closed its stdin).
   */
  readonly line: number;
  /** The invalid line of output, possibly truncated. */
  readonly text: string;
  readonly reason: string;
}

/** A line of output that does not end with a newline yet. */
export interface PartialLine {
  /** The line so far, possibly truncated. */
  readonly text: string;
  /**
   * Returns whether the node had ample time to finish the line, but never did. A correct node may
   * write a line in pieces, so the answer is final only after the node has stopped.
   */
  readonly isAbandoned: () => boolean;
}

/** What is noteworthy about a node's log. */
export interface LogSummary {
  readonly node: string;
  /** An excerpt with the last errors in the log. Empty if it holds no error. */
  readonly errorLines: readonly string[];
  /** Whether the log file reached its size limit. */
  readonly isTruncated: boolean;
}

/** Callbacks through which a host reports node activity and reads the time. */
export interface HostEvents {
  /**
   * Sends a message to the network.
   *
   * @param line The raw line of node output from which the message was parsed, if any.
   * @param writer The actual sender, if different from `src`, as when a node forwards a request.
   * @returns An error message if the message cannot be sent, for example to an unknown receiver.
   */
  send(message: Message, line?: string, writer?: string): string | undefined;
  crashed(crash: Crash): void;
  badOutput(bad: BadOutput): void;
  /**
   * Reports a message that was dropped because too much of a node's input is unread.
   *
   * @param queuedMs For how long the node's input has been queued without a break.
   */
  overflowed(node: string, queuedMs: number): void;
  /** Reports a node that writes so much invalid output that the run is not worth continuing. */
  garbled(node: string): void;
  /** Returns a node's local time in milliseconds since the start of the run. */
  clockMs(node: string): number;
}

/** Hosts the nodes of one run. Messages to a node that is not running are ignored. */
export interface NodeHost {
  /** Starts or restarts a node. The caller must then send `init`. */
  start(node: string): void;
  deliver(node: string, envelope: Envelope): void;
  /** Kills a node. Resolves when it has exited, after which it produces no more events. */
  kill(node: string): Promise<void>;
  /** Gives the node an empty disk on its next start. */
  wipeDisk(node: string): void;
  /** Returns the output that a node has written since its last newline, if any. */
  partialLine?(node: string): PartialLine | undefined;
  /** Returns for how long a node has been behind with its messages without a break. */
  behindMs?(node: string): number;
  /** Summarizes the nodes' logs. The result is complete after {@linkcode stop}. */
  logSummaries?(): LogSummary[];
  pause(node: string): void;
  resume(node: string): void;
  /** Stops all nodes and their child processes. */
  stop(): Promise<void>;
}

/** Creates the {@linkcode NodeHost} that runs the nodes under test. */
export type HostFactory = (events: HostEvents) => NodeHost;
