/**
 * Runs real `Mesh` nodes on simulated hosts in virtual time.
 *
 * @module
 */
import {
  type ClusterOptions,
  SimulatedCluster,
} from "../../workbench/cluster/simulated_cluster.ts";
import type { SimulatedHost } from "../../workbench/cluster/simulated_host.ts";
import type { Datagram } from "../../workbench/cluster/simulated_network.ts";
import type { SimulatedProcess } from "../../workbench/cluster/simulated_process.ts";
import type { Cancel } from "../../lib/environment.ts";
import { Mesh, type MeshOptions } from "../../mesh/mod.ts";

const PORT = 7946;

/** Mesh options, plus seed peers given as the names of hosts. */
type OpenOptions = Partial<MeshOptions> & { readonly seeds?: readonly string[] };

/** Runs `test` in virtual time. It fails on any uncaught error, and need not close its meshes. */
export function simulateMesh<T>(
  test: (sim: MeshSimulation) => Promise<T>,
  options?: ClusterOptions,
): Promise<T> {
  const cluster = new SimulatedCluster(options);
  return cluster.run(() => test(new MeshSimulation(cluster)));
}

/** A cluster with one mesh node per host. All methods take the names of hosts. */
export class MeshSimulation {
  readonly cluster: SimulatedCluster;
  readonly #processes = new Map<string, SimulatedProcess>();

  constructor(cluster: SimulatedCluster) {
    this.cluster = cluster;
  }

  /**
   * Opens a mesh on a host, reusing its address and disk. The mesh gets a new process unless
   * another mesh is still open there.
   */
  open(name: string, { seeds = [], ...options }: OpenOptions = {}): Promise<Mesh> {
    const previous = this.#processes.get(name);
    const isInUse = previous !== undefined && previous.usage.sockets > 0;
    const process = isInUse ? previous : this.host(name).spawn();
    this.#processes.set(name, process);
    return Mesh.open({
      id: name,
      bind: this.address(name),
      peers: seeds.map((seed) => this.address(seed)),
      insecure: true,
      platform: process.platform,
      ...options,
    });
  }

  /** Opens meshes that have each other as seeds, and waits until they all see each other. */
  async openAll<const Names extends readonly string[]>(
    names: Names,
    options: OpenOptions = {},
  ): Promise<{ -readonly [K in keyof Names]: Mesh }> {
    const meshes = await Promise.all(
      names.map((name) => this.open(name, { seeds: names, ...options })),
    );
    await this.until(() => meshes.every((mesh) => mesh.status().alive >= names.length - 1));
    return meshes as { -readonly [K in keyof Names]: Mesh };
  }

  host(name: string): SimulatedHost {
    return this.cluster.host(name);
  }

  address(name: string): string {
    return `${this.host(name).ip}:${PORT}`;
  }

  /** Returns the process of the latest `open` on a host. */
  process(name: string): SimulatedProcess {
    const process = this.#processes.get(name);
    if (process === undefined) throw new Error(`no mesh was opened on host ${name}`);
    return process;
  }

  nowMs(): number {
    return this.cluster.nowMs();
  }

  sleep(delayMs: number): Promise<void> {
    return this.cluster.sleep(delayMs);
  }

  /** Waits for `condition`. @throws Error if it is still false after `timeoutMs`. */
  async until(condition: () => boolean, timeoutMs = 60_000): Promise<void> {
    if (await this.cluster.until(condition, timeoutMs)) return;
    throw new Error(`condition is still false after ${timeoutMs} ms: ${String(condition)}`);
  }

  /** Changes or removes the address of a host. `address` keeps returning the original one. */
  setIp(name: string, ip: string | undefined): void {
    this.cluster.network.setAddress(this.host(name).networkInterface, ip);
  }

  kill(name: string): void {
    this.process(name).kill();
  }

  powerCut(name: string): void {
    this.host(name).powerCut();
  }

  /** Drops all traffic between the groups. Unlisted hosts form one more group. */
  partition(...groups: readonly (readonly string[])[]): Cancel {
    return this.cluster.network.partition(...groups);
  }

  drop(matches: (datagram: Datagram) => boolean): Cancel {
    return this.cluster.network.drop(matches);
  }

  heal(): void {
    this.cluster.network.heal();
  }
}
