/**
 * Yjs tuned for speed. As in y-websocket, the first node relays updates, here over plain TCP. Each
 * batch is one transaction, socket writes are batched, and updates are relayed without reencoding.
 *
 * @module
 */
import { once } from "node:events";
import { existsSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { applyUpdate, Doc, encodeStateAsUpdate, type YMapEvent } from "yjs";
import { drain, readFrames, writeFrame } from "./frames.ts";
import type { Entry, OpenStore, Store } from "./store.ts";

const HOST = "127.0.0.1";

export const openYjs: OpenStore = async ({ seed, dir }) => {
  const store = new YjsStore(dir && join(dir, "snapshot"));
  await store.load();
  await (seed === undefined ? store.listen() : store.connect(seed));
  return store;
};

class YjsStore implements Store {
  address = "";
  readonly #doc = new Doc();
  readonly #map = this.#doc.getMap("keys");
  readonly #sockets: Socket[] = [];
  readonly #path: string | undefined;

  constructor(path: string | undefined) {
    this.#path = path;
  }

  async load(): Promise<void> {
    if (this.#path && existsSync(this.#path)) applyUpdate(this.#doc, await readFile(this.#path));
  }

  async listen(): Promise<void> {
    const server = createServer((socket) => {
      this.#attach(socket);
      writeFrame(socket, encodeStateAsUpdate(this.#doc));
    });
    await once(server.listen(0, HOST), "listening");
    this.address = String((server.address() as AddressInfo).port);
  }

  /** Resolves once the relay's state has been applied. */
  connect(address: string): Promise<void> {
    return new Promise((resolve) => this.#attach(connect(Number(address), HOST), resolve));
  }

  get(key: string): unknown {
    return this.#map.get(key);
  }

  write(entries: readonly Entry[]): void {
    // A permanent listener would make Yjs encode every remote update again.
    this.#doc.once("update", (update) => this.#broadcast(update));
    this.#doc.transact(() => {
      for (const [key, value] of entries) this.#map.set(key, value);
    });
  }

  writable(): Promise<void> {
    return drain(this.#sockets);
  }

  subscribe(listener: (key: string) => void): () => void {
    const observer = ({ keysChanged }: YMapEvent<unknown>): void => {
      for (const key of keysChanged) listener(key as string);
    };
    this.#map.observe(observer);
    return () => this.#map.unobserve(observer);
  }

  snapshot(): Promise<void> {
    return writeFile(this.#path!, encodeStateAsUpdate(this.#doc), { flush: true });
  }

  close(): Promise<void> {
    return this.snapshot();
  }

  #attach(socket: Socket, onApplied?: () => void): void {
    // Connections are reset when the cluster is killed.
    this.#sockets.push(socket.setNoDelay().on("error", () => {}));
    readFrames(socket, (updates) => {
      for (const update of updates) this.#broadcast(update, socket);
      this.#doc.transact(() => {
        for (const update of updates) applyUpdate(this.#doc, update);
      });
      onApplied?.();
    });
  }

  #broadcast(update: Uint8Array, source?: Socket): void {
    for (const socket of this.#sockets) if (socket !== source) writeFrame(socket, update);
  }
}
