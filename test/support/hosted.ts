/**
 * Runs a misbehaving node in a process host, records its events and detects leaked processes.
 *
 * @module
 */
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import type { BadOutput, Crash, NodeHost } from "../../workbench/maelstrom/nodes/node_host.ts";
import {
  processHost,
  type ProcessHostOptions,
} from "../../workbench/maelstrom/nodes/process_host.ts";
import type { Message } from "../../workbench/node/message.ts";
import { commandOf, processesWith } from "./processes.ts";

export const HOSTILE = join(import.meta.dirname, "../workbench/maelstrom/hostile");

/** Environment variable that tags all descendant processes of the current test file. */
const MARKER = `HEARSAY_TEST_FAMILY=${randomUUID()}`;
process.env["HEARSAY_TEST_FAMILY"] = MARKER.split("=")[1];

/** Returns the command lines of any processes that this test file left running. */
export function orphans(): string[] {
  return processesWith(MARKER)
    .map(commandOf)
    .filter((command) => command !== "");
}

export class HostedNode {
  readonly host: NodeHost;
  readonly messages: Message[] = [];
  readonly lines: (string | undefined)[] = [];
  readonly writers: (string | undefined)[] = [];
  readonly bad: BadOutput[] = [];
  readonly overflows: string[] = [];
  readonly crashes: Crash[] = [];
  /**
   * Number of pending timers that the fake clock reports. The host uses it to decide when to apply
   * backpressure.
   */
  readonly load = { waiting: 0 };
  #sent = 0;

  constructor(mode: string, options: Partial<ProcessHostOptions> = {}) {
    const { load } = this;
    this.host = processHost({
      clock: {
        nowNs: () => 1,
        lagNs: 0,
        get waiting() {
          return load.waiting;
        },
      },
      bin: join(HOSTILE, "hostile_node.mjs"),
      args: [mode],
      ...options,
    })({
      send: (message, line, writer) => {
        this.messages.push(message);
        this.lines.push(line);
        this.writers.push(writer);
        return message.dest === "unknown" ? "unknown receiver" : undefined;
      },
      crashed: (crash) => void this.crashes.push(crash),
      badOutput: (bad) => void this.bad.push(bad),
      overflowed: (node) => void this.overflows.push(node),
      garbled: () => {},
      clockMs: () => 0,
    });
    this.host.start("n0");
    this.send("init", { node_id: "n0", node_ids: ["n0"] });
  }

  send(type: string, fields: object = {}): void {
    const id = this.#sent++;
    this.host.deliver("n0", { id, src: "c0", dest: "n0", body: { ...fields, type, msg_id: id } });
  }

  has(type: string): boolean {
    return this.messages.some(({ body }) => body.type === type);
  }

  get reasons(): string[] {
    return this.bad.map(({ reason }) => reason);
  }
}
