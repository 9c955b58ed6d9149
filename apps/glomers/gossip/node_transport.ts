/**
 * Carries engine messages as base64 inside node messages. Delivery is best effort, and losses are
 * not detected.
 *
 * ```text
 * {type: "gossip", bytes: "Cg…", at: 1234}      at: the sender's time (cluster_clock.ts), ms
 * ```
 *
 * @module
 */
import { InvalidValueError } from "../../../lib/errors.ts";
import { isNodeId, type RobotId, robotId } from "../../../lib/ids.ts";
import { stringifyJson } from "../../../lib/json.ts";
import type { Message } from "../../../workbench/node/message.ts";
import type { Node } from "../../../workbench/node/node.ts";
import {
  MESSAGE_BYTES_MAX,
  messageTooLargeError,
  type Transport,
  TransportClosedError,
  type TransportHandlers,
} from "../../../lib/transport/transport.ts";
import type { ClusterClock } from "./cluster_clock.ts";

const GOSSIP_TYPE = "gossip";

/** Length of the largest allowed message after base64 encoding. */
const BASE64_LENGTH_MAX = 4 * Math.ceil(MESSAGE_BYTES_MAX / 3);

const BASE64 = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/;

/** Two-way mapping between node IDs and robot IDs. */
export class RobotNames {
  readonly #robots = new Map<string, RobotId>();
  readonly #nodes = new Map<RobotId, string>();

  /**
   * @param nodes IDs of all nodes. If they are all valid robot IDs, they are used unchanged.
   *   Otherwise, the robots are named `node.0`, `node.1` and so on.
   */
  constructor(nodes: readonly string[]) {
    const areValidRobotIds = nodes.every(isNodeId);
    for (const [position, node] of [...nodes].sort().entries()) {
      const robot = robotId(areValidRobotIds ? node : `node.${position}`);
      this.#robots.set(node, robot);
      this.#nodes.set(robot, node);
    }
  }

  /** All robot IDs, in the same order on every node. */
  get robots(): RobotId[] {
    return [...this.#nodes.keys()];
  }

  /** Returns the robot ID of a node, or `undefined` if the node is unknown. */
  robotOf(node: string): RobotId | undefined {
    return this.#robots.get(node);
  }

  nodeOf(robot: RobotId): string | undefined {
    return this.#nodes.get(robot);
  }
}

export class NodeTransport implements Transport {
  readonly self: RobotId;
  readonly #node: Pick<Node, "on" | "send">;
  readonly #names: RobotNames;
  readonly #clock: ClusterClock;
  #handlers: TransportHandlers | undefined;
  #isClosed = false;

  /** @param names ID mapping for all nodes, including the local one. */
  constructor(node: Pick<Node, "id" | "on" | "send">, names: RobotNames, clock: ClusterClock) {
    const self = names.robotOf(node.id);
    if (self === undefined)
      throw new InvalidValueError(`cannot start gossip: node ${node.id} is not in the cluster`);
    this.self = self;
    this.#node = node;
    this.#names = names;
    this.#clock = clock;
  }

  start(handlers: TransportHandlers): Promise<void> {
    if (this.#isClosed) return Promise.reject(new TransportClosedError(this.self));
    this.#handlers = handlers;
    this.#node.on(GOSSIP_TYPE, (message) => this.#receive(message));
    return Promise.resolve();
  }

  send(to: RobotId, bytes: Uint8Array): Promise<void> {
    if (this.#isClosed) return Promise.reject(new TransportClosedError(this.self));
    if (bytes.length > MESSAGE_BYTES_MAX) return Promise.reject(messageTooLargeError(bytes.length));
    const node = this.#names.nodeOf(to);
    if (node !== undefined) {
      const { buffer, byteOffset, byteLength } = bytes;
      const text = Buffer.from(buffer, byteOffset, byteLength).toString("base64");
      // Round up so that no timestamp inside the message is later than `at`.
      const at = Math.ceil(this.#clock.now());
      this.#node.send(node, { type: GOSSIP_TYPE, bytes: text, at });
    }
    return Promise.resolve();
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#handlers = undefined;
    return Promise.resolve();
  }

  #receive({ src, body: { bytes: text, at } }: Message): void {
    if (this.#handlers === undefined) return;
    const problem =
      this.#names.robotOf(src) === undefined
        ? "sender is not a cluster node"
        : validatePayload(text);
    if (problem !== undefined) {
      const evidence = new TextEncoder().encode(stringifyJson(text));
      this.#handlers.malformed(evidence, problem, src);
      return;
    }
    this.#clock.observe(at);
    this.#handlers.message(new Uint8Array(Buffer.from(text as string, "base64")), src);
  }
}

/** Returns the reason why `text` is not a valid base64 message, or `undefined` if it is valid. */
function validatePayload(text: unknown): string | undefined {
  if (typeof text !== "string") return "bytes field is not a string";
  if (text.length > BASE64_LENGTH_MAX) return `message exceeds ${MESSAGE_BYTES_MAX} bytes`;
  return BASE64.test(text) ? undefined : "bytes field is not valid base64";
}
