/** Tests two real processes over lossy, encrypted UDP, including a restart and a key rotation. */
import { type ChildProcess, fork } from "node:child_process";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import { eventually } from "../../../support/eventually.ts";
import type { PeerCommand, PeerReport, PeerSettings } from "./peer_process.ts";

const peers: Peer[] = [];

afterEach(() => {
  for (const peer of peers) peer.kill();
});

class Peer {
  readonly #process: ChildProcess;
  readonly #reports: PeerReport[] = [];

  constructor(settings: PeerSettings) {
    this.#process = fork(join(import.meta.dirname, "peer_process.ts"), [JSON.stringify(settings)]);
    this.#process.on("message", (report) => this.#reports.push(report as PeerReport));
    peers.push(this);
  }

  get received(): string[] {
    return this.#reports.flatMap((report) => (report.kind === "received" ? [report.text] : []));
  }

  /** Peers that completed a handshake, as `name-generation`. */
  get connected(): string[] {
    return this.#reports.flatMap((report) => {
      return report.kind === "peer" ? [`${report.peer.id}-${report.peer.generation}`] : [];
    });
  }

  async address(): Promise<string> {
    await eventually(() => this.#reports.length > 0);
    const [first] = this.#reports;
    return first?.kind === "open" ? first.address : "";
  }

  execute(command: PeerCommand): void {
    this.#process.send(command);
  }

  kill(): void {
    this.#process.kill("SIGKILL");
  }
}

/** Sends numbered messages in both directions and checks that each arrives exactly once. */
async function exchange(a: Peer, b: Peer, prefix: string): Promise<void> {
  const texts = Array.from({ length: 200 }, (_, i) => `${prefix} ${i}`);
  const receivedBy = (peer: Peer): string[] =>
    peer.received.filter((text) => text.startsWith(prefix));
  a.execute({ kind: "send", to: "b", texts });
  b.execute({ kind: "send", to: "a", texts });
  await eventually(() => receivedBy(a).length >= 200 && receivedBy(b).length >= 200);
  expect(receivedBy(a).sort()).toEqual(texts.toSorted());
  expect(receivedBy(b).sort()).toEqual(texts.toSorted());
}

test("two processes keep exchanging messages across a restart and a key rotation", async () => {
  const a = new Peer({ name: "a", generation: "1", port: 0, key: 1 });
  const first = new Peer({ name: "b", generation: "1", port: 0, key: 1 });
  const address = await first.address();
  a.execute({ kind: "connect", address });
  await eventually(() => a.connected.includes("b-1") && first.connected.includes("a-1"));
  await exchange(a, first, "before");

  first.kill();
  const b = new Peer({ name: "b", generation: "2", port: Number(address.split(":")[1]), key: 1 });
  await b.address();
  // The restarted process does not know any peers. Sending it a datagram on the old session prompts
  // it to start a new handshake.
  a.execute({ kind: "send", to: "b", texts: ["who is there?"] });
  await eventually(() => a.connected.includes("b-2") && b.connected.includes("a-1"));
  await exchange(a, b, "after");

  for (const change of ["add", "use", "remove"] as const) {
    for (const peer of [a, b]) {
      peer.execute({ kind: change, key: change === "remove" ? 1 : 2 });
      await exchange(a, b, `${change} ${peer === a ? "a" : "b"}`);
    }
  }
  const late = new Peer({ name: "c", generation: "1", port: 0, key: 1 });
  late.execute({ kind: "connect", address });
  await exchange(a, b, "without c");
  expect(late.connected).toEqual([]);
});
