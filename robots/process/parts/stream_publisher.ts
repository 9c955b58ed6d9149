/**
 * The part that runs a stream of words (`--publish-every`). It withholds the robots' shares, publishes
 * each word when it is due, and stops the robots at the end of the cool-down.
 *
 * @module
 */
import { publishAtMs, streamEndMs, type WordStream } from "../../../lib/gossip/deliveries.ts";
import type { RobotId } from "../../../lib/ids.ts";
import { monotonicNowMs } from "../../../lib/platform/clock.ts";
import type { Word } from "../../secret/secret_replica.ts";
import { type GroupContext, recordGossipUnderWay } from "../context.ts";
import type { GroupMembers } from "../group_members.ts";
import type { Part } from "../part.ts";
import type { RobotInstance } from "../robot_instance.ts";

/** The latest instance of a robot that has a share. */
interface Source {
  readonly robot: RobotInstance;
  /** The words that are not published yet, the next one last. */
  readonly withheld: Word[];
  /** Whether a publication is waiting in the input queue of a slow or paused robot. */
  isQueued: boolean;
}

export class StreamPublisher implements Part {
  readonly #context: GroupContext;
  readonly #members: GroupMembers;
  readonly #stream: WordStream;
  readonly #sources = new Map<RobotId, Source>();
  /** The times since time zero at which a robot has a word due, the next one last. */
  #schedule: { readonly atMs: number; readonly id: RobotId }[] = [];
  /** The time since time zero at which this process began to follow the schedule, once it has. */
  #startMs: number | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(context: GroupContext, members: GroupMembers, stream: WordStream) {
    this.#context = context;
    this.#members = members;
    this.#stream = stream;
  }

  initialWords(robot: RobotInstance, share: readonly Word[], publishedCount: number): Word[] {
    const withheld = share.slice(publishedCount).reverse();
    this.#sources.set(robot.id, { robot, withheld, isQueued: false });
    return share.slice(0, publishedCount);
  }

  start(): void {
    this.#schedule = [...this.#sources]
      .flatMap(([id, { withheld }]) =>
        withheld.map(({ index }) => ({ atMs: publishAtMs(this.#stream, index), id })),
      )
      .sort((a, b) => b.atMs - a.atMs);
    this.#startMs = this.#elapsedMs();
    this.#followSchedule();
  }

  /** Publishes the words that became due while the robot was down. */
  onGossipStarted({ id }: RobotInstance): void {
    // The first words wait for `start`, so that an observer's round 0 precedes them.
    if (this.#startMs !== undefined) this.#publishDue(id, this.#elapsedMs());
  }

  /** Stops the robots at the end of the stream, however late they hear that the run has ended. */
  beforeChange(): void {
    const { protocol, secret } = this.#context.run.config;
    // A process that was frozen since before time zero must still report to the observer, or it would
    // seem to have crashed. `RoundReporter` stops the robots after that.
    if (protocol.isObserved && this.#startMs === undefined) return;
    const endMs = streamEndMs(this.#stream, secret.wordCount);
    if (this.#members.isGossiping && this.#elapsedMs() > endMs) this.#members.close();
  }

  /** Repeats a publication that the robot's full input queue has refused. */
  beforeTick({ id }: RobotInstance): void {
    this.#publishDue(id, this.#elapsedMs());
  }

  /** Tells the coordinator if words have yet to be published. */
  close(): void {
    clearTimeout(this.#timer);
    if ([...this.#sources.values()].some(({ withheld }) => withheld.length > 0))
      recordGossipUnderWay(this.#context);
  }

  /** Returns the true time since time zero. Latencies are measured against it, so no fault skews it. */
  #elapsedMs(): number {
    return monotonicNowMs() - this.#context.run.startedAtMs;
  }

  #followSchedule(): void {
    // If publishing is slower than the schedule, reading the clock for each word would never let the
    // process send its messages.
    const elapsedMs = this.#elapsedMs();
    while (this.#schedule.length > 0 && this.#members.isGossiping) {
      const { atMs, id } = this.#schedule.at(-1)!;
      if (atMs > elapsedMs) {
        const waitMs = Math.max(1, Math.ceil(atMs - this.#elapsedMs()));
        this.#timer = setTimeout(() => this.#followSchedule(), waitMs);
        return;
      }
      this.#schedule.pop();
      // A word that became due while the process was down has not waited for the machine.
      this.#context.reporter.waits.publications.add(elapsedMs - Math.max(atMs, this.#startMs!));
      this.#publishDue(id, elapsedMs);
    }
  }

  /** Lets a robot publish the words that are due. A slow or paused robot does so when it gets to it. */
  #publishDue(id: RobotId, elapsedMs: number): void {
    const source = this.#sources.get(id);
    if (!source?.robot.isUp || source.isQueued || !this.#hasDueWord(source, elapsedMs)) return;
    const { robot, withheld } = source;
    let hasWaited = false;
    source.isQueued = true;
    const isAccepted = robot.enqueue(() => {
      source.isQueued = false;
      // More words may have become due while the publication was in the queue.
      const untilMs = hasWaited ? this.#elapsedMs() : elapsedMs;
      while (robot.isUp && this.#hasDueWord(source, untilMs)) robot.publish(withheld.pop()!);
    });
    hasWaited = true;
    if (!isAccepted) source.isQueued = false;
  }

  #hasDueWord({ withheld }: Source, elapsedMs: number): boolean {
    const next = withheld.at(-1);
    return next !== undefined && publishAtMs(this.#stream, next.index) <= elapsedMs;
  }
}
