/**
 * The replicated map of a mesh as its collections use it: values instead of bytes, changes key by key, and
 * ephemeral keys that are there only while their writer lives.
 *
 * @module
 */
import { nodeOf } from "../crdt/lives.ts";
import { Ranking } from "../engine/ranking.ts";
import { tellAll } from "./listeners.ts";
import type { MeshCore } from "./mesh_core.ts";
import { type Joining, takeOver } from "./shares.ts";
import {
  checkKey,
  collectionOf,
  decodeValue,
  encodeValue,
  isEphemeral,
  type Json,
  type Value,
  type Writable,
} from "./values.ts";

/** What has happened to a key. */
export interface StoredChange {
  readonly key: string;
  /** `undefined`: it is there no more. */
  readonly value: Value | undefined;
  /** The member that wrote it. */
  readonly by: string;
  /** Whether this node did. */
  readonly isOwn: boolean;
  /** Whether a concurrent write lost to it. */
  readonly isContested: boolean;
}

export type ChangeListener = (change: StoredChange) => void;

export class MeshStore {
  /** The keys of each collection that have a value, ascending, by its prefix. */
  readonly #keys = new Map<string, Ranking<string>>();
  /** Keys that have got a value or lost theirs, until that is told. */
  readonly #turned = new Set<string>();
  readonly #id: string;
  readonly #listeners = new Map<string, Set<ChangeListener>>();
  /** Keys that are shown only while their writer lives. */
  readonly #ephemeral = new Set<string>();
  /** How the shares of lives are merged, by the prefix of their collection. */
  readonly #sharings = new Map<string, Joining<never>>();
  #hasInherited = false;
  #core: MeshCore;

  constructor(core: MeshCore) {
    this.#core = core;
    this.#id = nodeOf(core.state.node);
    this.attach(core);
  }

  /** The life that writes here: it is a part of keys that belong to it alone. */
  get writer(): string {
    return this.#core.state.node;
  }

  /** Goes on with the core of another life, which holds the same. */
  attach(core: MeshCore): void {
    this.#core = core;
    this.#hasInherited = false;
    this.#keys.clear();
    for (const key of core.state.liveKeys()) this.#list(key, true);
    for (const key of core.state.keys()) this.#noteEphemeral(key);
    core.state.turned = (key, isThere) => {
      this.#list(key, isThere);
      this.#turned.add(key);
    };
  }

  get(key: string): Value | undefined {
    const value = this.#core.state.get(key);
    if (value === undefined) return undefined;
    const isShown = !isEphemeral(value) || this.#core.generations(this.writerOf(key));
    return isShown ? decodeValue(value) : undefined;
  }

  /** The life that wrote what stands; empty when none has. */
  writerOf(key: string): string {
    return this.#core.state.writerOf(key) ?? "";
  }

  /** @throws TypeError, RangeError for what cannot be kept; Error when the mesh is closed. */
  set(key: string, value: Writable, ephemeral = false): void {
    this.#checkOpen();
    checkKey(key);
    this.#core.state.set(key, encodeValue(value, ephemeral), this.#core.nowMs());
    this.#core.tellChanges();
  }

  /** Returns whether there was anything to delete. */
  delete(key: string): boolean {
    this.#checkOpen();
    const stamp = this.#core.state.delete(key, this.#core.nowMs());
    this.#core.tellChanges();
    return stamp !== undefined;
  }

  /** The keys of a collection that begin with `start` and their values, ascending; without its prefix. */
  *entries(prefix: string, start = ""): Generator<[key: string, value: Value]> {
    for (const key of this.#keysFrom(prefix, prefix + start)) {
      const value = this.get(key);
      if (value !== undefined) yield [key.slice(prefix.length), value];
    }
  }

  /** How many keys a collection has. */
  count(prefix: string): number {
    const hidden = [...this.#ephemeral].filter(
      (key) => key.startsWith(prefix) && this.get(key) === undefined,
    );
    return (this.#keys.get(prefix)?.size ?? 0) - hidden.length;
  }

  /** Calls `listener` with every change of a collection. Returns how to end that. */
  listen(prefix: string, listener: ChangeListener): () => void {
    const listeners = this.#listeners.get(prefix) ?? new Set();
    this.#listeners.set(prefix, listeners.add(listener));
    return () => void listeners.delete(listener);
  }

  keysChanged(keys: readonly string[]): void {
    // What is left of a deletion goes without a word.
    const told = keys.filter((key) => this.#noteEphemeral(key) || this.#turned.has(key));
    if (this.#turned.size > 0) this.#turned.clear();
    for (const key of told) this.#tell(key);
  }

  /** A member has come or gone, and its ephemeral keys with it. */
  memberChanged(id: string): void {
    for (const key of this.#ephemeral) if (nodeOf(this.writerOf(key)) === id) this.#tell(key);
  }

  /** In this collection each life has shares of its own. */
  share<S extends Json>(prefix: string, sharing: Joining<S>): void {
    const isKnown = this.#sharings.has(prefix);
    this.#sharings.set(prefix, sharing as Joining<never>);
    if (!isKnown && this.#hasInherited) this.#takeOver(prefix, sharing, false);
  }

  /** Takes over what earlier lives of this node have left: see {@linkcode Inherited}. */
  inherit(isKnown: boolean): void {
    this.#hasInherited = true;
    for (const key of this.#ephemeral) {
      const writer = this.writerOf(key);
      if (writer !== this.writer && nodeOf(writer) === nodeOf(this.writer)) this.delete(key);
    }
    for (const [prefix, sharing] of this.#sharings) this.#takeOver(prefix, sharing, isKnown);
  }

  #checkOpen(): void {
    if (this.#core.isOver) throw new Error("cannot write because the mesh is closed");
  }

  #takeOver<S extends Json>(prefix: string, sharing: Joining<S>, isKnown: boolean): void {
    const entries = this.entries(prefix) as Iterable<[string, S]>;
    for (const [key, value] of takeOver(entries, this.writer, sharing, isKnown)) {
      if (value === undefined) this.delete(prefix + key);
      else this.set(prefix + key, value);
    }
  }

  /** An array, because whoever reads them may change them meanwhile. */
  #keysFrom(prefix: string, start: string): string[] {
    const all = this.#keys.get(prefix);
    const keys: string[] = [];
    for (const key of all?.from(all.rankOf(start)) ?? []) {
      if (!key.startsWith(start)) break;
      keys.push(key);
    }
    return keys;
  }

  /** Returns whether the key has a value. */
  #noteEphemeral(key: string): boolean {
    const value = this.#core.state.get(key);
    if (value !== undefined && isEphemeral(value)) this.#ephemeral.add(key);
    else this.#ephemeral.delete(key);
    return value !== undefined;
  }

  #list(key: string, isThere: boolean): void {
    const prefix = collectionOf(key);
    const keys = this.#keys.get(prefix) ?? new Ranking(compareTexts);
    this.#keys.set(prefix, keys);
    if (isThere) keys.add(key);
    else keys.delete(key);
  }

  #tell(key: string): void {
    const prefix = collectionOf(key);
    const listeners = this.#listeners.get(prefix);
    if (listeners === undefined || listeners.size === 0) return;
    const writer = this.writerOf(key);
    const isOwn = writer === this.writer;
    const change: StoredChange = {
      key: key.slice(prefix.length),
      value: this.get(key),
      by: isOwn ? this.#id : nodeOf(writer),
      isOwn,
      isContested: this.#core.state.isContested(key),
    };
    tellAll(listeners, change);
  }
}

function compareTexts(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
