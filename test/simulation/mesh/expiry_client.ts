/**
 * Writes expiring entries on one mesh generation, and polls its reads and change events to compare
 * them with the reference model.
 *
 * @module
 */
import { type Random, randomBelow } from "../../../lib/random.ts";
import type { Change, MergedMap, MeshMap } from "../../../mesh/mod.ts";
import type { WorkloadContext } from "../deployment/workload.ts";
import type { MeshClient } from "./client.ts";
import {
  type ExpiringKey,
  EXPIRY_RULES,
  type ExpiryRule,
  type ExpiryView,
} from "./expiry_model.ts";
import type { Write } from "./history.ts";
import { Mirror } from "./subscribers.ts";
import { pick } from "./updates.ts";

/** From shorter than a network delay to longer than most outages. `undefined` never expires. */
const TTLS_MS = [undefined, 5, 500, 3000, 3000, 15_000, 40_000];

const TOUCH_TTLS_MS = [500, 3000, 15_000, 40_000];

/** Large enough that values rarely repeat. */
const VALUE_MAX = 1_000_000;

const POLL_INTERVAL_MS = 250;

/** The documented time within which events and sums follow a step of mesh time. */
const CLOCK_STEP_LAG_MS = 1000;

/** The documented offset from which a wall clock counts as skewed. */
const SKEW_MS_MIN = 1000;

/** Time allowed between a deadline and its change event. */
const EVENT_LAG_MS = 10;

/** Smaller differences between two times are rounding errors. */
const EPSILON_MS = 0.01;

type ExpiringMap = MeshMap<number> | MergedMap<number>;

export class ExpiryClient {
  readonly #client: MeshClient;
  readonly #keys: readonly ExpiringKey[];
  readonly #context: WorkloadContext<MeshClient>;
  readonly #maps: Readonly<Record<ExpiryRule, ExpiringMap>>;
  readonly #mirrors: readonly Mirror[];
  /** The writes that each counter includes, so that polling does not inflate it. */
  readonly #counted = new Map<string, Set<Write>>();
  /** The changes since the last poll, and the view at that poll. */
  readonly #changes: { readonly rule: ExpiryRule; readonly change: Change<number> }[] = [];
  #polledView: ExpiryView;
  /** Offset of mesh time from true time. */
  #offsetMs: number;
  /** True time by which the node must have caught up with its last clock step or pause. */
  #steadyFromMs = 0;

  /** Checks what the node has loaded from disk, and polls until it closes. */
  constructor(
    client: MeshClient,
    keys: readonly ExpiringKey[],
    context: WorkloadContext<MeshClient>,
  ) {
    const { mesh } = client;
    this.#client = client;
    this.#keys = keys;
    this.#context = context;
    this.#maps = {
      last: mesh.map<number>("expiring last"),
      sum: mesh.map("expiring sum", { merge: "sum" }),
      max: mesh.map("expiring max", { merge: "max" }),
    };
    this.#mirrors = EXPIRY_RULES.map((rule) => mirrorOf(`expiring ${rule}`, this.#maps[rule]));
    this.#offsetMs = mesh.nowMs() - context.cluster.nowMs();
    for (const rule of EXPIRY_RULES)
      this.#maps[rule].onChange((change) => this.#changes.push({ rule, change }));
    // A process can store a renewable value, write its roster entry and stop between two polls.
    client.markers.onAdvance((seen) => {
      for (const model of keys) model.recordWitness(client.writer, seen);
    });
    this.#polledView = this.#view();
    this.#checkReads(this.#polledView, "expiry after a restart");
    this.#poll();
  }

  /** Writes or deletes a random key and may renew another, unless the model could not predict the effect. */
  update(random: Random): void {
    const client = this.#client;
    // Until a majority decides, a node whose wall clock is ahead counts a TTL from that clock.
    const { clockSkewMs, skewedNodes } = client.mesh.status();
    if (client.isMerging() || (clockSkewMs >= SKEW_MS_MIN && skewedNodes.length === 0)) return;
    const renewable = this.#keys.filter(({ rule }) => rule === "last");
    if (random() < 0.5) this.#touch(pick(renewable, random), pick(TOUCH_TTLS_MS, random));
    const view = this.#view();
    const model = pick(this.#predictableKeys(view), random);
    if (random() < 0.15) this.#delete(model, view);
    else if (model.canWrite(client.writer, view))
      this.#write(model, view, 1 + randomBelow(random, VALUE_MAX), pick(TTLS_MS, random));
  }

  /**
   * Allows time for overdue timers. Call it when the process resumes, and when its wall clock is
   * set, which can make mesh time step forward and back again before the next poll.
   */
  allowCatchUp(): void {
    const lagMs = POLL_INTERVAL_MS + CLOCK_STEP_LAG_MS + EVENT_LAG_MS;
    this.#steadyFromMs = this.#context.cluster.nowMs() + lagMs;
  }

  #write(model: ExpiringKey, view: ExpiryView, value: number, ttlMs: number | undefined): void {
    const { rule, key } = model;
    const map = this.#maps[rule];
    const { id, livePeers } = this.#client;
    const isUnprotected = this.#context
      .running()
      .some(({ app }) => app.id !== id && !livePeers.includes(app.id));
    this.#client.transact("write", (transaction) => {
      this.#client.note(`writes ${value} to expiring ${rule}/${key} with ttlMs ${ttlMs}`);
      model.write(transaction, view, value, ttlMs, isUnprotected);
      if ("add" in map) map.add(key, value, { ttlMs });
      else map.set(key, value, { ttlMs });
    });
  }

  #touch(model: ExpiringKey, ttlMs: number): void {
    const { key } = model;
    const map = this.#client.mesh.map("expiring last");
    const view = this.#view();
    this.#client.transact("write", (transaction) => {
      this.#client.note(`touches expiring last/${key} with ttlMs ${ttlMs}`);
      model.touch(transaction, view, ttlMs);
      const existed = map.has(key);
      const oldMs = map.ttlMs(key) ?? 0;
      const result = map.touch(key, { ttlMs });
      const newMs = map.ttlMs(key);
      if (result === existed && (existed ? newMs! >= Math.max(oldMs, ttlMs) : newMs === undefined))
        return;
      const outcome = `returned ${result} and changed the TTL from ${oldMs} to ${newMs} ms`;
      this.#client.fail("renewal", `touching expiring last/${key} for ${ttlMs} ms ${outcome}`);
    });
  }

  #delete(model: ExpiringKey, view: ExpiryView): void {
    this.#client.transact("delete", (transaction) => {
      this.#client.note(`deletes expiring ${model.rule}/${model.key}`);
      model.delete(transaction, view);
      this.#maps[model.rule].delete(model.key);
    });
  }

  #poll(): void {
    const { isClosing, node, writer } = this.#client;
    if (isClosing || node.process.hasExited) {
      for (const model of this.#keys) model.forget(writer, this.#context.cluster.nowMs());
      return;
    }
    this.#context.cluster.after(POLL_INTERVAL_MS, () => this.#poll());
    if (!node.process.isRunning || this.#client.isMerging()) return;
    const view = this.#view();
    this.#checkReads(view, "expiry");
    this.#checkEvents(view);
    this.#checkKinds(view);
  }

  #checkReads(view: ExpiryView, counterPrefix: string): void {
    for (const model of this.#predictableKeys(view)) {
      model.checkRead(view, read(this.#maps[model.rule], model.key), this.#client.fail);
      for (const [write, description] of model.casesOf(view))
        this.#countOnce(`${counterPrefix}: ${description}`, write);
    }
  }

  #checkEvents({ meshMs, trueMs }: ExpiryView): void {
    const hasExpiredWithin = (durationMs: number): boolean =>
      this.#keys.some((model) => model.hasDeadlineBetween(meshMs - durationMs, meshMs));
    if (trueMs < this.#steadyFromMs || hasExpiredWithin(EVENT_LAG_MS)) return;
    for (const mirror of this.#mirrors)
      mirror.check((_, message) => this.#client.fail("expiry_event", message));
    if (hasExpiredWithin(POLL_INTERVAL_MS))
      this.#context.count("expiry: events checked after a deadline");
  }

  #checkKinds(view: ExpiryView): void {
    const before = this.#polledView;
    // The event for a deadline just before this poll may follow it.
    this.#polledView = { ...view, meshMs: view.meshMs - EVENT_LAG_MS };
    for (const { rule, change } of this.#changes.splice(0)) {
      const { kind, key, value } = change;
      const model = this.#keys.find((each) => each.rule === rule && each.key === key)!;
      const isRight =
        kind === "set"
          ? value !== undefined
          : value === undefined &&
            (before.trueMs < this.#steadyFromMs || model.explains(kind, before, view));
      if (isRight) this.#context.count(`expiry: ${kind} event`);
      else this.#client.fail("change_kind", `reports "${kind}" for expiring ${rule}/${key}`);
    }
  }

  /** Returns the node's current view, and records whether its mesh time has stepped. */
  #view(): ExpiryView {
    const meshMs = this.#client.mesh.nowMs();
    const trueMs = this.#context.cluster.nowMs();
    if (Math.abs(meshMs - trueMs - this.#offsetMs) > EPSILON_MS) this.allowCatchUp();
    this.#offsetMs = meshMs - trueMs;
    const view = { seen: this.#client.observe(), meshMs, trueMs };
    for (const model of this.#keys) model.observe(this.#client.writer, view);
    return view;
  }

  #predictableKeys({ trueMs }: ExpiryView): ExpiringKey[] {
    return this.#keys.filter(({ rule }) => rule !== "sum" || trueMs >= this.#steadyFromMs);
  }

  #countOnce(name: string, write: Write): void {
    const writes = this.#counted.get(name) ?? new Set();
    if (!writes.has(write)) this.#context.count(name);
    this.#counted.set(name, writes.add(write));
  }
}

function read(map: ExpiringMap, key: string): number[] {
  if ("siblings" in map) return map.siblings(key).map(({ value }) => value);
  return [map.get(key)].filter((value) => value !== undefined);
}

/** Returns a copy of a map that follows its change events. */
export function mirrorOf(name: string, map: ExpiringMap): Mirror {
  return new Mirror(name, {
    entries: () => map.entries(),
    watch: (listener) => map.onChange(({ key, value }) => listener(key, value)),
  });
}
