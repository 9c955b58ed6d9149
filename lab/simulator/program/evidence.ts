/**
 * Collects the evidence that a run tested something: how its requests ended, and which faults hit
 * its workload.
 *
 * @module
 */
import { binarySearch } from "../../../lib/binary_search.ts";
import { NS_PER_MS } from "../../clock/clock.ts";
import type { Evidence, FaultCounts, RequestCounts } from "../core/outcome.ts";

/** A process that does work. */
interface Worker {
  readonly host: { readonly name: string };
  readonly options: { readonly isTestCode: boolean };
}

/** A fault that has fired, and the time in which it could affect the workload. */
export interface FiredFault {
  /** The kind of a seeded rule, or the method of a scripted fault, such as `sim.crash`. */
  readonly kind: string;
  /** The index of its rule, if it is seeded. */
  readonly rule?: number;
  readonly count: number;
  readonly fromMs: number;
  readonly untilMs: number;
}

/** The host on which the test function itself runs. */
export const TEST_HOST = "test";

/** Work within this time of a fault counts as hit, because its effects may still be spreading. */
export const HIT_MARGIN_MS = 1000;

/** The method under which the requests of protocols other than HTTP are counted. */
const NOT_HTTP = "TCP or UDP";

/** The length of `HTTP/1.1 200`. */
const STATUS_LINE_CHARS = 12;

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

/** The work of one host. */
interface HostWork {
  readonly isClient: boolean;
  /** Ascending times at which the host used the network or wrote to its disk. */
  readonly ioTimesMs: number[];
  /** Ascending times at which the host printed a line. */
  readonly outputTimesMs: number[];
  readonly requestsByMethod: Map<string, Mutable<RequestCounts>>;
}

/** The evidence of one run. */
export class EvidenceRecorder {
  /** The connections on which the test or a client is waiting for an HTTP response. */
  readonly awaited = new Set<RequestTracker>();
  readonly faults: FiredFault[] = [];
  /** The time span of `injectFaults`. */
  faultPhase = { fromMs: 0, untilMs: 0 };
  /** The drawn kinds of faults that the test asked for by name. */
  readonly requestedKinds = new Set<string>();
  readonly nowMs: () => number;
  readonly #hosts = new Map<string, HostWork>();
  readonly #errors = new Map<string, number>();
  readonly #requirements = new Map<string, number>();
  readonly #notes = new Set<string>();
  /** Whether each Redis command that a program or client has sent has ever succeeded. */
  readonly #redisCommands = new Map<string, boolean>();
  #workMsMin = 0;

  constructor(nowMs: () => number) {
    this.nowMs = nowMs;
  }

  recordWork(worker: Worker, kind: "io" | "output" = "io"): void {
    const timesMs = this.#workOf(worker)[kind === "io" ? "ioTimesMs" : "outputTimesMs"];
    const atMs = Math.max(this.nowMs(), this.#workMsMin);
    if (timesMs.at(-1) !== atMs) timesMs.push(atMs);
  }

  /** Returns the time at which a fault starts. Work that follows in the same instant counts as later. */
  startFault(): number {
    this.#workMsMin = this.nowMs() + 1 / NS_PER_MS;
    return this.nowMs();
  }

  recordError(host: string, error: string): void {
    const text = `${host}: ${error}`;
    this.#errors.set(text, (this.#errors.get(text) ?? 0) + 1);
  }

  /** Records a reply of a Redis host to `command`. `error` is the first word of an error reply. */
  recordRedisReply(host: string, command: string, error: string | undefined): void {
    if (error !== undefined) this.recordError(host, `Redis ${command} ${error}`);
    if (host !== TEST_HOST)
      this.#redisCommands.set(command, this.#redisCommands.get(command) || !error);
  }

  /** Makes the sweep inconclusive for `reason`, unless the condition is met in some seed. */
  require(isMet: boolean, reason: string): void {
    this.#requirements.set(reason, (this.#requirements.get(reason) ?? 0) + Number(isMet));
  }

  /** Adds a remark to the report, about a weakness of the test that may be intended. */
  note(text: string): void {
    this.#notes.add(text);
  }

  /** Returns the counts, which the caller updates, of a worker's requests with one method. */
  requestsOf(worker: Worker, method: string): Mutable<RequestCounts> {
    const { requestsByMethod } = this.#workOf(worker);
    if (!requestsByMethod.has(method)) requestsByMethod.set(method, totalOf([]));
    return requestsByMethod.get(method)!;
  }

  /** Returns whether `host` used the network or its disk between two times. */
  hasWorked(host: string, fromMs: number, untilMs: number): boolean {
    return hasTimeBetween(this.#hosts.get(host)?.ioTimesMs ?? [], fromMs, untilMs);
  }

  /** Returns the faults during which the workload was active. Call it at the end of the run. */
  hits(faults: readonly FiredFault[] = this.faults): FiredFault[] {
    const workload = this.#workload();
    return faults.filter(
      ({ rule, fromMs, untilMs }) =>
        workload.some(([, timesMs]) => hasTimeBetween(timesMs, fromMs, untilMs)) ||
        // The test function is exempt only from seeded faults.
        (rule === undefined && this.hasWorked(TEST_HOST, fromMs, untilMs)),
    );
  }

  /**
   * Requires success with each HTTP method of the clients, and each Redis command. Clients under faults
   * ignore errors, so nothing else would reveal a wrong port, path or password.
   */
  requireSuccess(): void {
    const advice =
      "correct the requests, send them from the test function if they must fail, or try more seeds";
    for (const [command, hasSucceeded] of this.#redisCommands)
      this.require(hasSucceeded, `Redis rejected every ${command} command; ${advice}`);
    for (const [name, { isClient, requestsByMethod }] of this.#hosts) {
      if (!isClient || requestsByMethod.size === 0) continue;
      for (const [method, { succeeded }] of requestsByMethod)
        if (/^[A-Z]+$/.test(method))
          this.require(succeeded > 0, `no ${method} request of a client succeeded; ${advice}`);
      // Other protocols may never answer, so for them it is enough that something was sent.
      const hasConnected = requestsByMethod.keys().some((method) => method !== "connect");
      this.require(hasConnected, `the client ${name} could never connect; ${advice}`);
    }
  }

  summarize(): Evidence {
    const faults: Record<string, Mutable<FaultCounts>> = {};
    for (const { kind, count } of this.faults)
      (faults[kind] ??= { runs: 1, fired: 0, hits: 0 }).fired += count;
    for (const { kind, count } of this.hits()) faults[kind]!.hits += count;
    const names = new Set([TEST_HOST, ...this.#workload().map(([name]) => name)]);
    const programs = [...names].filter(
      (name) => name !== TEST_HOST && !this.#hosts.get(name)!.isClient,
    );
    if (programs.length > 0 && this.faults.length > 0)
      this.note(
        "no client sent requests, so all work of the programs counted as the workload, even heartbeats",
      );
    const requests = [...this.#hosts]
      .filter(([name]) => names.has(name))
      .map(([name, work]) => [name, totalOf([...work.requestsByMethod.values()])] as const)
      .filter(([, counts]) => Object.values(counts).some((count) => count > 0));
    return {
      requests: Object.fromEntries(requests),
      errors: Object.fromEntries(this.#errors),
      faults,
      requestedKinds: Object.fromEntries([...this.requestedKinds].map((kind) => [kind, 1])),
      notes: Object.fromEntries([...this.#notes].map((text) => [text, 1])),
      requirements: Object.fromEntries(this.#requirements),
    };
  }

  /**
   * Returns the hosts whose work the test is about, with the times of that work. These are the
   * clients, or else the test function if it worked during the seeded faults. Traffic between programs
   * may be mere heartbeats, so it counts only if there is nothing else, and output counts last.
   */
  #workload(): (readonly [host: string, timesMs: readonly number[]])[] {
    const hosts = [...this.#hosts];
    const io = hosts.filter(([, { ioTimesMs }]) => ioTimesMs.length > 0);
    if (io.length === 0) return hosts.map(([name, work]) => [name, work.outputTimesMs]);
    const { fromMs, untilMs } = this.faultPhase;
    const clients = io.filter(([, { isClient }]) => isClient);
    const test = io.filter(([name]) => name === TEST_HOST && this.hasWorked(name, fromMs, untilMs));
    const workers = [clients, test, io].find(({ length }) => length > 0)!;
    return workers.map(([name, work]) => [name, work.ioTimesMs]);
  }

  #workOf({ host: { name }, options }: Worker): HostWork {
    if (!this.#hosts.has(name)) {
      const isClient = options.isTestCode && name !== TEST_HOST;
      const work = { isClient, ioTimesMs: [], outputTimesMs: [], requestsByMethod: new Map() };
      this.#hosts.set(name, work);
    }
    return this.#hosts.get(name)!;
  }
}

/**
 * Counts the requests on one outgoing connection or UDP socket. An HTTP request fails if its status
 * is 400 or more. In other protocols, each write is a request, and any reply makes it succeed. A
 * request is indeterminate until it is answered.
 */
export class RequestTracker {
  /** The HTTP request that has not been answered, if there is one. */
  pending: { readonly method: string; readonly text: string; readonly sentMs: number } | undefined;
  readonly host: string;
  readonly #evidence: EvidenceRecorder;
  readonly #worker: Worker;
  /** Whether the connection carries HTTP, or `undefined` until its first write. */
  #isHttp: boolean | undefined;
  #statusLine = "";
  #unansweredCount = 0;

  constructor(evidence: EvidenceRecorder, worker: Worker) {
    this.#evidence = evidence;
    this.#worker = worker;
    this.host = worker.host.name;
  }

  /** Counts a connection that was refused, or was abandoned before it was established. */
  onConnectFailed(code: string): void {
    this.#evidence.requestsOf(this.#worker, "connect").failed += 1;
    this.#recordError(`connect ${code}`);
  }

  onSend(bytes: Uint8Array): void {
    const [text, method] = this.#isHttp === false ? [] : parseRequestLine(bytes);
    this.#isHttp ??= method !== undefined;
    if (!this.#isHttp) {
      this.#unansweredCount += 1;
      this.#evidence.requestsOf(this.#worker, NOT_HTTP).indeterminate += 1;
    } else if (method !== undefined) {
      this.pending = { method, text: text!, sentMs: this.#evidence.nowMs() };
      this.#statusLine = "";
      this.#evidence.requestsOf(this.#worker, method).indeterminate += 1;
      if (this.#worker.options.isTestCode) this.#evidence.awaited.add(this);
    }
  }

  onReceive(bytes: Buffer): void {
    if (this.pending === undefined) {
      this.#settle(NOT_HTTP, "succeeded", this.#unansweredCount);
      this.#unansweredCount = 0;
      return;
    }
    this.#statusLine += bytes.toString("latin1", 0, STATUS_LINE_CHARS);
    if (this.#statusLine.length < STATUS_LINE_CHARS) return;
    const status = Number(this.#statusLine.slice(STATUS_LINE_CHARS - 3, STATUS_LINE_CHARS));
    const { method } = this.pending;
    this.#settle(method, status < 400 ? "succeeded" : "failed", 1);
    if (status >= 400) this.#recordError(`${method} status ${status}`);
    // Status 101 switches to another protocol, such as WebSocket.
    this.#isHttp = status !== 101;
    this.onClose();
  }

  onClose(): void {
    this.pending = undefined;
    this.#evidence.awaited.delete(this);
  }

  #settle(method: string, outcome: "succeeded" | "failed", count: number): void {
    if (count === 0) return;
    const counts = this.#evidence.requestsOf(this.#worker, method);
    counts.indeterminate -= count;
    counts[outcome] += count;
  }

  #recordError(error: string): void {
    this.#evidence.recordError(this.host, error);
  }
}

/** Returns the method with the start of the path, and the method alone, if `bytes` begin a request. */
function parseRequestLine(bytes: Uint8Array): [text?: string, method?: string] {
  const start = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString(
    "latin1",
    0,
    8192,
  );
  const match = /^(([A-Z]+) \S+) HTTP\/1\.[01]\r\n/.exec(start);
  return match === null ? [] : [match[1]!.slice(0, 60), match[2]!];
}

function totalOf(counts: readonly RequestCounts[]): Mutable<RequestCounts> {
  const sum = (name: keyof RequestCounts) => counts.reduce((total, each) => total + each[name], 0);
  return {
    succeeded: sum("succeeded"),
    failed: sum("failed"),
    indeterminate: sum("indeterminate"),
  };
}

/** Returns whether one of the ascending times is after `fromMs` and before `untilMs`. */
function hasTimeBetween(timesMs: readonly number[], fromMs: number, untilMs: number): boolean {
  const next = binarySearch(timesMs.length, (i) => timesMs[i]! > fromMs);
  return next < timesMs.length && timesMs[next]! < untilMs;
}
