/**
 * A simulated machine: an address, a TCP stack, a disk and a wall clock that outlive its processes.
 *
 * @module
 */
import { seededRandom } from "../../lib/random.ts";
import { NetworkInterface } from "./network_interface.ts";
import { SimulatedDisk } from "./simulated_disk.ts";
import { type HostResources, type Infrastructure, SimulatedProcess } from "./simulated_process.ts";
import { SimulatedTcp } from "./simulated_tcp.ts";

export class SimulatedHost implements HostResources {
  readonly name: string;
  readonly ip: string;
  /** The host's name in the simulated DNS. */
  readonly hostname: string;
  readonly networkInterface: NetworkInterface;
  readonly tcp: SimulatedTcp;
  readonly disk: SimulatedDisk;
  clockSkewMs = 0;
  readonly #infrastructure: Infrastructure;
  readonly #seed: string;
  #process: SimulatedProcess | undefined;
  #spawnCount = 0;
  #childCount = 0;

  constructor(infrastructure: Infrastructure, name: string, ip: string, seed: string) {
    this.name = name;
    this.ip = ip;
    this.hostname = `${name}.test`;
    this.networkInterface = new NetworkInterface(name, ip);
    this.tcp = new SimulatedTcp(infrastructure, this.networkInterface, seededRandom(`${seed}:tcp`));
    this.disk = new SimulatedDisk({
      random: seededRandom(`${seed}:disk`),
      nowMs: infrastructure.nowMs,
      after: (delayMs, action) =>
        this.#process?.hasExited === false
          ? this.#process.afterIo(delayMs, action)
          : infrastructure.after(delayMs, action),
    });
    this.#infrastructure = infrastructure;
    this.#seed = seed;
  }

  /** Starts the main process. A host has only one, so any previous one is killed. */
  spawn(): SimulatedProcess {
    this.#process?.kill();
    this.tcp.boot();
    this.#spawnCount += 1;
    const random = seededRandom(`${this.#seed}:${this.#spawnCount}`);
    this.#process = new SimulatedProcess(this.#infrastructure, this, random);
    return this.#process;
  }

  /**
   * Starts a process next to the main one. The caller must kill it when the main process ends. It
   * must not use `platform.fileSystem`, whose handles and locks belong to the main process.
   */
  spawnChild(): SimulatedProcess {
    this.#childCount += 1;
    const random = seededRandom(`${this.#seed}:child:${this.#childCount}`);
    return new SimulatedProcess(this.#infrastructure, this, random, true);
  }

  /** Kills the process. Unsynced writes that are younger than `writeBackMs` may be lost or torn. */
  powerCut(writeBackMs = Infinity): void {
    // The stack goes first, or the process would close its connections and so notify its peers.
    this.tcp.powerCut();
    this.#process?.kill();
    this.disk.crash(writeBackMs);
  }
}
