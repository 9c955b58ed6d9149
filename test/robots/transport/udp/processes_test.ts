/**
 * Two real processes with a cluster key and a bad network: they talk, one is killed and returns, and the key
 * changes.
 */
import { type ChildProcess, fork } from "node:child_process";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import { eventually } from "../../../support/eventually.ts";
import type { PeerOrder, PeerReport, PeerSettings } from "./peer_process.ts";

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
    return this.#reports.flatMap((report) => (report.is === "received" ? [report.text] : []));
  }

  /** The lives that it has met, `name-life`. */
  get met(): string[] {
    return this.#reports.flatMap((report) => {
      return report.is === "met" ? [`${report.peer.id}-${report.peer.generation}`] : [];
    });
  }

  async address(): Promise<string> {
    await eventually(() => this.#reports.length > 0);
    const [first] = this.#reports;
    return first?.is === "open" ? first.address : "";
  }

  tell(order: PeerOrder): void {
    this.#process.send(order);
  }

  kill(): void {
    this.#process.kill("SIGKILL");
  }
}

/** Sends numbered messages both ways and waits until each of them was received, once. */
async function talk(a: Peer, b: Peer, about: string): Promise<void> {
  const texts = Array.from({ length: 200 }, (_, i) => `${about} ${i}`);
  const heard = (peer: Peer): string[] => peer.received.filter((text) => text.startsWith(about));
  a.tell({ do: "send", to: "b", texts });
  b.tell({ do: "send", to: "a", texts });
  await eventually(() => heard(a).length >= 200 && heard(b).length >= 200);
  expect(heard(a).sort()).toEqual(texts.toSorted());
  expect(heard(b).sort()).toEqual(texts.toSorted());
}

test("two processes talk through restarts and changes of the key", async () => {
  const a = new Peer({ name: "a", generation: "1", port: 0, key: 1 });
  const first = new Peer({ name: "b", generation: "1", port: 0, key: 1 });
  const address = await first.address();
  a.tell({ do: "greet", address });
  await eventually(() => a.met.includes("b-1") && first.met.includes("a-1"));
  await talk(a, first, "before");

  first.kill();
  const b = new Peer({ name: "b", generation: "2", port: Number(address.split(":")[1]), key: 1 });
  await b.address();
  // It knows nobody. That a message for its last life comes makes it ask whose that was.
  a.tell({ do: "send", to: "b", texts: ["who is there?"] });
  await eventually(() => a.met.includes("b-2") && b.met.includes("a-1"));
  await talk(a, b, "after");

  for (const change of ["add", "use", "remove"] as const) {
    for (const peer of [a, b]) {
      peer.tell({ do: change, key: change === "remove" ? 1 : 2 });
      await talk(a, b, `${change} ${peer === a ? "a" : "b"}`);
    }
  }
  const late = new Peer({ name: "c", generation: "1", port: 0, key: 1 });
  late.tell({ do: "greet", address });
  await talk(a, b, "without c");
  expect(late.met).toEqual([]);
});
