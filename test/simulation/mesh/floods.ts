/**
 * Heavy writes that move replication to TCP, so that the checked operations and the faults meet open
 * streams. Some nodes have TCP turned off or blocked, and some connections are reset.
 *
 * @module
 */
import { randomize } from "../../../lib/faults/corruption.ts";
import { type Random, seededRandom } from "../../../lib/random.ts";
import type { MeshOptions } from "../../../mesh/mod.ts";
import type { NodeOptions, WorkloadContext } from "../deployment/workload.ts";
import type { MeshClient } from "./client.ts";
import { STRANGER_IP } from "./stray_datagrams.ts";
import { pick, SMALL_CLUSTER_NODES_MAX } from "./updates.ts";

/** Probability that a run includes floods. Runs with a large cluster never do. */
const RUN_PROBABILITY = 0.3;

/** Probability that a write of a flood is followed by a reset of the node's connections. */
const RESET_PROBABILITY = 0.02;

/** A value that does not compress, because a stream opens only after many datagrams. */
const NOISE = randomize(new Uint8Array(16 * 1024), seededRandom("noise"));

/** The pause after each write of a flood. Short ones open a stream, and long ones keep it open. */
const PAUSES_MS = Array.from({ length: 20 }, (_, i) => (i < 10 ? 25 : 500));

export class Floods {
  readonly #context: WorkloadContext<MeshClient>;
  /** A separate generator, so that a run without floods does not depend on this class. */
  readonly #random: Random;
  readonly #isEnabled: boolean;
  #isFlooding = false;

  constructor(context: WorkloadContext<MeshClient>) {
    this.#context = context;
    this.#random = seededRandom(`${context.seed}:floods`);
    const isSmall = context.deployment.nodes.length <= SMALL_CLUSTER_NODES_MAX;
    this.#isEnabled = isSmall && this.#random() < RUN_PROBABILITY;
  }

  /** Draws options that turn TCP off, send all connection attempts nowhere, or change nothing. */
  drawOptions({ platform }: NodeOptions): Partial<MeshOptions> {
    if (!this.#isEnabled || this.#random() < 0.8) return {};
    const bindTcp: typeof platform.bindTcp = async (ip, port) => {
      const tcp = await platform.bindTcp(ip, port);
      return { ...tcp, connect: () => tcp.connect(STRANGER_IP, port) };
    };
    return pick([{ tcp: false }, { platform: { ...platform, bindTcp } }], this.#random);
  }

  /** Overwrites an ephemeral key outside the model for five seconds, on one node at a time. */
  async start(client: MeshClient): Promise<void> {
    if (!this.#isEnabled || this.#isFlooding) return;
    const { mesh, node, note } = client;
    const { cluster, count } = this.#context;
    const isStopped = (): boolean => client.isClosing || node.process.hasExited;
    const tcpPeers = new Set<string>();
    this.#isFlooding = true;
    note("starts a flood of writes");
    for (const pauseMs of PAUSES_MS) {
      if (isStopped() || node.process.isPaused) break;
      mesh.map("flood").set(mesh.id, NOISE, { ephemeral: true });
      for (const id of mesh.status().tcpPeers) tcpPeers.add(id);
      if (this.#random() < RESET_PROBABILITY)
        for (const connection of node.process.host.tcp.connections.values()) connection.reset();
      await cluster.sleep(pauseMs);
    }
    count("TCP streams in floods", tcpPeers.size);
    this.#isFlooding = false;
    await cluster.until(() => !node.process.isPaused, Infinity);
    if (!isStopped()) mesh.map("flood").delete(mesh.id);
  }
}
