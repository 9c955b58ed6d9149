/**
 * The supervisor of one node. Like an init system, it only starts, signals and kills the process;
 * recovering state is up to the application. Requests that do not fit the current state are ignored.
 *
 * @module
 */
import type { SimulatedHost } from "../../../workbench/cluster/simulated_host.ts";
import type { SimulatedProcess } from "../../../workbench/cluster/simulated_process.ts";
import { NodeStorage } from "./node_storage.ts";
import type {
  ExitCause,
  NodeChange,
  NodeGeneration,
  NodeOptions,
  RunningNode,
  DeploymentWorkload,
} from "./workload.ts";

/** The options that a node keeps across restarts. */
export interface NodeConfig extends Omit<NodeOptions, "platform" | "bootstrapExpect"> {
  readonly bootstrapExpect?: number | undefined;
}

export interface DeployedNodeOptions<App> {
  readonly index: number;
  readonly host: SimulatedHost;
  readonly config: NodeConfig;
  readonly application: Pick<DeploymentWorkload<App>, "open" | "close">;
  readonly emit: (change: NodeChange) => void;
  readonly fail: (checker: string, message: string) => void;
}

type State<App> =
  | { readonly kind: "down" | "retired"; readonly node?: undefined }
  | { readonly kind: "opening" | "closing"; readonly node: NodeGeneration }
  | { readonly kind: "open"; readonly node: RunningNode<App> };

export class DeployedNode<App> {
  readonly index: number;
  readonly host: SimulatedHost;
  readonly storage: NodeStorage;
  /** The options for the next start. */
  config: NodeConfig;
  readonly #options: DeployedNodeOptions<App>;
  #state: State<App> = { kind: "down" };
  #generation = 0;
  /** The part of the host's clock skew that comes from the rules of a fault plan. */
  #clockErrorMs = 0;

  constructor(options: DeployedNodeOptions<App>) {
    this.index = options.index;
    this.host = options.host;
    this.config = options.config;
    this.#options = options;
    this.storage = new NodeStorage(options.host.disk, options.emit);
  }

  get state(): State<App>["kind"] {
    return this.#state.kind;
  }

  /** Number of starts so far. */
  get generation(): number {
    return this.#generation;
  }

  /** The application and its process, while the application is open. */
  get running(): RunningNode<App> | undefined {
    return this.#state.kind === "open" ? this.#state.node : undefined;
  }

  /** Whether the node has a process, which may be paused. */
  get hasProcess(): boolean {
    return this.#process !== undefined;
  }

  /** Whether the node has a process that is not paused. */
  get isRunning(): boolean {
    return this.#process?.isRunning === true;
  }

  get #process(): SimulatedProcess | undefined {
    return this.#state.node?.process;
  }

  /** Starts the node. A previous process that is still shutting down is killed first. */
  start(): void {
    if (this.state === "closing") this.kill();
    if (this.state !== "down") return;
    const { index, host } = this;
    const { bootstrapExpect, ...config } = this.config;
    const process = host.spawn();
    const options = {
      ...config,
      ...(bootstrapExpect !== undefined && { bootstrapExpect }),
      platform: process.platform,
    };
    this.#generation += 1;
    this.storage.onProcessStart();
    void this.#open({ index, generation: this.#generation, options, process });
  }

  /** Begins an orderly shutdown. A process that cannot respond to the request is killed. */
  stop(): void {
    const { running } = this;
    if (running?.process.isRunning === true) void this.#close(running);
    else if (this.state !== "closing") this.kill();
  }

  kill(): void {
    this.#exit("killed");
  }

  powerCut(): void {
    this.host.powerCut();
    if (this.hasProcess) this.#exit("power-cut");
    else this.#options.emit({ kind: "power-lost" });
  }

  retire(): void {
    this.kill();
    this.#state = { kind: "retired" };
    this.#options.emit({ kind: "retired" });
  }

  pause(): void {
    if (this.#process?.isRunning !== true) return;
    this.#process.pause();
    this.#options.emit({ kind: "paused" });
  }

  suspend(): void {
    if (this.#process?.isRunning !== true) return;
    this.#process.suspend();
    this.#options.emit({ kind: "suspended" });
  }

  resume(): void {
    if (this.#process?.isPaused !== true) return;
    this.#process.resume();
    this.#options.emit({ kind: "resumed" });
  }

  setLink(isUp: boolean): void {
    if (this.host.networkInterface.isUp === isUp) return;
    this.host.networkInterface.isUp = isUp;
    this.#options.emit({ kind: isUp ? "link-up" : "link-down" });
  }

  setClock(skewMs: number): void {
    this.host.clockSkewMs = skewMs + this.#clockErrorMs;
    this.#options.emit({ kind: "clock-set", skewMs: this.host.clockSkewMs });
  }

  /** Sets an offset that is added to the skew from {@linkcode setClock}. */
  setClockError(errorMs: number): void {
    if (errorMs === this.#clockErrorMs) return;
    const skewMs = this.host.clockSkewMs - this.#clockErrorMs;
    this.#clockErrorMs = errorMs;
    this.setClock(skewMs);
  }

  async #open(node: NodeGeneration): Promise<void> {
    this.#state = { kind: "opening", node };
    try {
      const app = await this.#options.application.open(node);
      if (!node.process.hasExited) this.#state = { kind: "open", node: { ...node, app } };
    } catch (error) {
      const isCorrupt = this.storage.isCausedByBitFlip(error);
      if (!isCorrupt && !this.storage.isCausedByFullDisk(error)) throw error;
      this.#exitCleanly(node.process, "open-failed");
      if (!isCorrupt) return;
      this.storage.discard();
      this.start();
    }
  }

  async #close(node: RunningNode<App>): Promise<void> {
    this.#state = { kind: "closing", node };
    try {
      await this.#options.application.close(node);
    } catch (error) {
      if (!this.storage.isCausedByFullDisk(error)) throw error;
    }
    this.#exitCleanly(node.process, "closed");
  }

  /** Ends a process that should have released all of its resources. */
  #exitCleanly({ hasExited, usage, host }: SimulatedProcess, cause: ExitCause): void {
    if (hasExited) return;
    const { timers, sockets } = usage;
    const files = host.disk.handleCount;
    if (timers + sockets + files > 0) {
      const counts = `timers: ${timers}, sockets: ${sockets}, files and locks: ${files}`;
      this.#options.fail("no_leak", `resources remain at exit (${cause}): ${counts}`);
    }
    this.#exit(cause);
  }

  #exit(cause: ExitCause): void {
    if (this.#process === undefined) return;
    this.#process.kill();
    this.#state = { kind: "down" };
    this.#options.emit({ kind: "exited", cause });
  }
}
