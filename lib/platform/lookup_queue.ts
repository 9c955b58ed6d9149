/**
 * Serializes host name lookups. Only `getaddrinfo` honors /etc/hosts and search domains, but it
 * blocks a thread, and by default libuv runs just two such calls at once. Using at most one leaves
 * the other for the host program, however slow the name server is.
 *
 * @module
 */

/** A lookup that takes this long has probably waited for an unresponsive name server. */
const SLOW_LOOKUP_MS = 1000;

/** Maximum number of names remembered as slow, well above the number of seeds in a process. */
const SLOW_HOSTS_MAX = 1024;

type Resolve = (host: string) => Promise<readonly string[]>;

interface Request {
  readonly result: PromiseWithResolvers<readonly string[]>;
  /** One entry per caller. */
  readonly signals: Set<AbortSignal | undefined>;
}

export class LookupQueue {
  readonly #resolve: Resolve;
  readonly #nowMs: () => number;
  /** Running and waiting requests by host name, oldest first. */
  readonly #requests = new Map<string, Request>();
  /** Names whose latest lookup was slow. All other names go first. */
  readonly #slowHosts = new Set<string>();
  #isRunning = false;

  constructor(resolve: Resolve, nowMs: () => number) {
    this.#resolve = resolve;
    this.#nowMs = nowMs;
  }

  /** Resolves `host`. Concurrent callers share one lookup, which is skipped if they all abort. */
  readonly lookup = (host: string, signal?: AbortSignal): Promise<readonly string[]> => {
    const request: Request = this.#requests.get(host) ?? {
      result: Promise.withResolvers(),
      signals: new Set(),
    };
    request.signals.add(signal);
    this.#requests.set(host, request);
    if (!this.#isRunning) void this.#drain();
    return request.result.promise;
  };

  async #drain(): Promise<void> {
    this.#isRunning = true;
    while (this.#requests.size > 0) {
      const waiting = [...this.#requests];
      const [host, request] = waiting.find(([name]) => !this.#slowHosts.has(name)) ?? waiting[0]!;
      await this.#run(host, request);
    }
    this.#isRunning = false;
  }

  async #run(host: string, { result, signals }: Request): Promise<void> {
    const startMs = this.#nowMs();
    try {
      const callers = [...signals];
      if (callers.every((signal) => signal?.aborted)) callers[0]?.throwIfAborted();
      result.resolve(await this.#resolve(host));
    } catch (error) {
      result.reject(error);
    }
    this.#requests.delete(host);
    if (this.#nowMs() - startMs < SLOW_LOOKUP_MS) this.#slowHosts.delete(host);
    else if (this.#slowHosts.size < SLOW_HOSTS_MAX) this.#slowHosts.add(host);
  }
}
