/**
 * Records the facts that show what a run has tested: its faults, its HTTP requests, its errors, and
 * whether the events that the test has declared took place.
 *
 * @module
 */
import type { Evidence, FaultCounts, RequestCounts } from "../../lib/simulation/outcome.ts";

/** A period in which a host was down or paused, or the network was partitioned. */
export interface FaultOutage {
  /** The kind of a seeded rule, or the method of a scripted fault, such as `sim.crash`. */
  readonly kind: string;
  readonly fromMs: number;
  /** `Infinity` until the end is known. */
  untilMs: number;
}

/** The first and the last use of the network by a running client, within some period. */
export interface ClientActivity {
  readonly host: string;
  readonly firstMs: number;
  readonly lastMs: number;
}

/** The host on which the test function itself runs. */
export const TEST_HOST = "test";

/** Tells the author of a test how to give its faults something to disturb. */
export const CLIENT_ADVICE =
  "send requests from sim.client at the same time, or declare what must happen with sim.sometimes";

/** Number of bytes that are searched for the first line of an HTTP request or response. */
const HEAD_BYTES_MAX = 8192;

/** Matches the status of an HTTP response, after any interim responses such as 100 Continue. */
const FINAL_STATUS = /(?:^|\r\n\r\n)HTTP\/1\.[01] (101|[2-9]\d\d)/;

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

/** A process that uses the network. */
interface Sender {
  readonly host: { readonly name: string };
  readonly options: { readonly isTestCode: boolean };
}

/** The evidence of one run. */
export class EvidenceRecorder {
  /** The connections on which the test or a client is waiting for an HTTP response. */
  readonly awaited = new Set<RequestTracker>();
  readonly outages: FaultOutage[] = [];
  /** The drawn kinds of faults that the test asked for by name. */
  readonly requestedKinds = new Set<string>();
  /** Whether each event that the test has declared with `sim.sometimes` has happened. */
  readonly sometimes = new Map<string, boolean>();
  /** The hosts that have had traffic other than their own HTTP requests. Its success is unknown. */
  readonly hostsWithOtherTraffic = new Set<string>();
  readonly nowMs: () => number;
  readonly #faults = new Map<string, Mutable<FaultCounts>>();
  /** The current outage of each host that is down or paused. */
  readonly #hostOutages = new Map<string, FaultOutage>();
  /** Number of unfinished functions on each client. The test function is always running. */
  readonly #callCounts = new Map([[TEST_HOST, 1]]);
  /** The activity of the clients in each period that is being watched. */
  readonly #periods = new Set<Map<string, ClientActivity>>();
  readonly #requests = new Map<string, Mutable<RequestCounts>>();
  /** Whether Redis has answered each of its clients with anything but errors. */
  readonly #redisAnswers = new Map<string, boolean>();
  readonly #errors = new Map<string, number>();
  readonly #requirements = new Map<string, number>();

  constructor(nowMs: () => number) {
    this.nowMs = nowMs;
  }

  /** Returns the counts, which the caller updates, of one kind of fault. */
  faultsOf(kind: string): Mutable<FaultCounts> {
    if (!this.#faults.has(kind)) this.#faults.set(kind, { runs: 1, fired: 0 });
    return this.#faults.get(kind)!;
  }

  /** Counts packets that a fault has affected. */
  addPackets(kind: string, count: number): void {
    const faults = this.faultsOf(kind);
    faults.packets = (faults.packets ?? 0) + count;
  }

  /** Records that a fault has taken a host down or paused it. */
  startOutage(host: string, kind: string): void {
    this.endOutage(host);
    const outage = { kind, fromMs: this.nowMs(), untilMs: Infinity };
    this.outages.push(outage);
    this.#hostOutages.set(host, outage);
    this.addPackets(kind, 0);
  }

  endOutage(host: string): void {
    const outage = this.#hostOutages.get(host);
    if (outage !== undefined) outage.untilMs = this.nowMs();
    this.#hostOutages.delete(host);
  }

  /** Counts a packet if the host that it is sent to is down or paused. */
  recordPacket(to: string): void {
    const outage = this.#hostOutages.get(to);
    if (outage !== undefined) this.addPackets(outage.kind, 1);
  }

  /** Records that a process has tried to connect, has sent or received data, or has lost a connection. */
  recordActivity({ host: { name: host } }: Sender): void {
    // A client that has finished may have left a connection open, which reconnects by itself.
    if (!this.#callCounts.get(host)) return;
    const lastMs = this.nowMs();
    for (const period of this.#periods)
      period.set(host, { host, firstMs: period.get(host)?.firstMs ?? lastMs, lastMs });
  }

  /** Counts a client as running until the returned function is called. */
  startCall(host: string): () => void {
    const add = (count: number): void =>
      void this.#callCounts.set(host, (this.#callCounts.get(host) ?? 0) + count);
    add(1);
    return () => add(-1);
  }

  /**
   * Begins a period. The returned function ends it, and lists the clients that used the network in it.
   *
   * @param includesTest Whether the test function counts as a client, because it is not exempt.
   */
  watchClients(includesTest: boolean): () => readonly ClientActivity[] {
    const period = new Map<string, ClientActivity>();
    this.#periods.add(period);
    return () => {
      this.#periods.delete(period);
      return [...period.values()].filter(({ host }) => includesTest || host !== TEST_HOST);
    };
  }

  /** Returns the counts, which the caller updates, of a host's HTTP requests. */
  requestsOf(host: string): Mutable<RequestCounts> {
    return this.#requests.getOrInsert(host, { succeeded: 0, failed: 0, indeterminate: 0 });
  }

  /** Returns whether a host has had nothing but failed connections, timeouts and error replies. */
  hasOnlyFailed(host: string): boolean {
    if (this.#requests.get(host)?.succeeded) return false;
    return !(this.#redisAnswers.get(host) ?? this.hostsWithOtherTraffic.has(host));
  }

  /** @param command The name of the command, if the reply is known to belong to one. */
  recordRedisReply(host: string, command: string | undefined, errors: readonly string[]): void {
    const source = command === undefined ? "Redis" : `Redis ${command}`;
    for (const error of errors) this.recordError(host, `${source} ${error}`);
    this.#redisAnswers.set(host, this.#redisAnswers.get(host) === true || errors.length === 0);
  }

  recordError(host: string, error: string): void {
    const text = `${host}: ${error}`;
    this.#errors.set(text, (this.#errors.get(text) ?? 0) + 1);
  }

  /** Makes the sweep inconclusive for `reason`, unless the condition is met in some seed. */
  require(isMet: boolean, reason: string): void {
    this.#requirements.set(reason, (this.#requirements.get(reason) ?? 0) + Number(isMet));
  }

  /** Like {@linkcode require}, but a declared event is enough too. Call it at the end of the run. */
  requireUnlessDeclared(isMet: boolean, reason: string): void {
    this.require(isMet || this.sometimes.values().some(Boolean), reason);
  }

  summarize(): Evidence {
    for (const { kind, fromMs, untilMs } of this.outages) {
      const faults = this.faultsOf(kind);
      const lengthMs = Math.round(Math.min(untilMs, this.nowMs()) - fromMs);
      faults.outageMsMax = Math.max(faults.outageMsMax ?? 0, lengthMs);
    }
    return {
      requests: Object.fromEntries(this.#requests),
      errors: Object.fromEntries(this.#errors),
      faults: Object.fromEntries(this.#faults),
      sometimes: Object.fromEntries(
        [...this.sometimes].map(([name, held]) => [name, Number(held)]),
      ),
      requestedKinds: Object.fromEntries([...this.requestedKinds].map((kind) => [kind, 1])),
      requirements: Object.fromEntries(this.#requirements),
    };
  }
}

/**
 * Counts the HTTP requests on one outgoing connection. A request is indeterminate until it is
 * answered, and fails if its status is 400 or more.
 */
export class RequestTracker {
  /** The request that has not been answered, if there is one. */
  pending: { readonly method: string; readonly text: string; readonly sentMs: number } | undefined;
  readonly host: string;
  readonly #evidence: EvidenceRecorder;
  readonly #isTestCode: boolean;
  /** Whether the connection carries HTTP, or `undefined` until its first write. */
  #isHttp: boolean | undefined;
  #responseHead = "";

  constructor(evidence: EvidenceRecorder, { host, options }: Sender) {
    this.#evidence = evidence;
    this.#isTestCode = options.isTestCode;
    this.host = host.name;
  }

  /** Counts a connection that was refused, or was abandoned before it was established. */
  onConnectFailed(code: string): void {
    this.#evidence.recordError(this.host, `connect ${code}`);
  }

  onSend(bytes: Uint8Array): void {
    if (this.#isHttp === false) return;
    const [, text, method] = /^(([A-Z]+) \S+) HTTP\/1\.[01]\r\n/.exec(headOf(bytes)) ?? [];
    this.#isHttp ??= method !== undefined;
    if (!this.#isHttp) this.#evidence.hostsWithOtherTraffic.add(this.host);
    if (method === undefined) return;
    this.pending = { method, text: text!.slice(0, 60), sentMs: this.#evidence.nowMs() };
    this.#responseHead = "";
    this.#evidence.requestsOf(this.host).indeterminate += 1;
    if (this.#isTestCode) this.#evidence.awaited.add(this);
  }

  onReceive(bytes: Uint8Array): void {
    if (!this.#isHttp) this.#evidence.hostsWithOtherTraffic.add(this.host);
    if (this.pending === undefined) return;
    this.#responseHead = this.#responseHead.slice(-HEAD_BYTES_MAX) + headOf(bytes);
    const status = Number(FINAL_STATUS.exec(this.#responseHead)?.[1]);
    if (Number.isNaN(status)) return;
    const counts = this.#evidence.requestsOf(this.host);
    counts.indeterminate -= 1;
    counts[status < 400 ? "succeeded" : "failed"] += 1;
    if (status >= 400)
      this.#evidence.recordError(this.host, `${this.pending.method} status ${status}`);
    // Status 101 switches to another protocol, such as WebSocket.
    this.#isHttp = status !== 101;
    this.onClose();
  }

  onClose(): void {
    this.pending = undefined;
    this.#evidence.awaited.delete(this);
  }
}

function headOf({ buffer, byteOffset, length }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, length).toString("latin1", 0, HEAD_BYTES_MAX);
}
