/** Tests that the challenge definitions match the official Gossip Glomers settings. */
import { describe, expect, it } from "vitest";

import { planForChallenge, type RowRequest } from "../../../../cli/glomers/plan.ts";
import { maelstromCommand } from "../../../../workbench/maelstrom/challenges/maelstrom.ts";
import { ALL_FAULT_KINDS } from "../../../../workbench/maelstrom/challenges/challenge.ts";
import { ROWS, rowsNamed } from "../../../../workbench/maelstrom/challenges/rows.ts";
import {
  DEFAULT_PLAN,
  type DeliveryMode,
  type TestPlan,
} from "../../../../workbench/maelstrom/plan.ts";
import { PROGRAMS } from "../../../../apps/glomers/programs.ts";

const { args: _args, expectations: _expectations, ...WITHOUT_FLAGS } = DEFAULT_PLAN;
const NO_FAULTS: RowRequest = { delivery: "exact", nemesis: [], loss: 0, duplicate: 0 };

function planOf(id: string): TestPlan {
  const [row] = rowsNamed([id]);
  return planForChallenge(row!, "1", NO_FAULTS);
}

/** Official settings of a challenge. Omitted fields use Maelstrom's defaults. */
interface Reference extends Partial<TestPlan> {
  readonly id: string;
  readonly workload: TestPlan["workload"];
  readonly count: number;
  readonly seconds: number;
  readonly clients: number;
  readonly isPartitioned?: boolean;
}

const BROADCAST = { workload: "broadcast", seconds: 20, rate: 10 } as const;
const EFFICIENT = {
  ...BROADCAST,
  count: 25,
  clients: 25,
  rate: 100,
  latency: { meanMs: 100, distribution: "constant" },
} as const;
const COUNTER = {
  workload: "g-counter",
  count: 3,
  seconds: 20,
  rate: 100,
  clients: 3,
  isPartitioned: true,
} as const;
const KAFKA = { workload: "kafka", seconds: 20, rate: 1000 } as const;
const TXN = { workload: "txn-rw-register", seconds: 20, rate: 1000 } as const;
const UNCOMMITTED = { ...TXN, consistencyModels: ["read-uncommitted"] } as const;
const COMMITTED = { ...TXN, consistencyModels: ["read-committed"] } as const;

const REFERENCE: readonly Reference[] = [
  { id: "1", workload: "echo", count: 1, seconds: 10, clients: 1 },
  {
    id: "2",
    workload: "unique-ids",
    count: 3,
    seconds: 30,
    rate: 1000,
    clients: 3,
    availability: "total",
    isPartitioned: true,
  },
  { id: "3a", ...BROADCAST, count: 1, clients: 1 },
  { id: "3b", ...BROADCAST, count: 5, clients: 5 },
  { id: "3c", ...BROADCAST, count: 5, clients: 5, isPartitioned: true },
  { id: "3d", ...EFFICIENT },
  { id: "3e", ...EFFICIENT },
  { id: "4", ...COUNTER },
  { id: "4-crdt", ...COUNTER },
  { id: "5a", ...KAFKA, count: 1, clients: 2 },
  { id: "5b", ...KAFKA, count: 2, clients: 4 },
  { id: "5c", ...KAFKA, count: 2, clients: 4 },
  { id: "5c-all", ...KAFKA, count: 2, clients: 4 },
  { id: "6a", ...UNCOMMITTED, count: 1, clients: 2, availability: "total" },
  { id: "6b", ...UNCOMMITTED, count: 2, clients: 4 },
  {
    id: "6b-total",
    ...UNCOMMITTED,
    count: 2,
    clients: 4,
    availability: "total",
    isPartitioned: true,
  },
  { id: "6c", ...COMMITTED, count: 2, clients: 4, availability: "total", isPartitioned: true },
];

describe("official challenges", () => {
  it.each(REFERENCE)(
    "$id uses the official settings",
    ({ id, count, seconds, clients, isPartitioned, ...rest }) => {
      const { args, expectations, ...plan } = planOf(id);
      expect({ args, expectations, ...plan }).toEqual({
        args,
        expectations,
        ...WITHOUT_FLAGS,
        nodes: Array.from({ length: count }, (_, n) => `n${n}`),
        timeLimitMs: seconds * 1000,
        concurrency: clients,
        nemesis: { faults: isPartitioned === true ? ["partition"] : [], intervalMs: 10_000 },
        ...rest,
      });
    },
  );

  it("defines performance targets for challenges 3d, 3e and 5c", () => {
    const targets = ROWS.filter(({ target }) => target !== undefined).map(({ id }) => id);
    expect(targets).toEqual(expect.arrayContaining(["3d", "3e", "5c"]));
    expect(planOf("3d").expectations).toContainEqual({
      metric: "servers.msgs-per-op",
      comparison: "<=",
      bound: 0.95,
      label: "messages-per-operation",
    });
    expect(planOf("3e").expectations).toContainEqual({
      metric: "max",
      comparison: "<",
      bound: 2000,
      label: "maximum latency",
    });
  });
});

describe("every challenge", () => {
  it.each(ROWS)("$id uses no unknown fault kinds or non-Maelstrom flags", (row) => {
    expect((row.survives ?? []).filter((each) => !ALL_FAULT_KINDS.includes(each))).toEqual([]);
    const flags = row.flags.split(" ").filter((word) => word.startsWith("-"));
    expect(flags.filter((flag) => !MAELSTROM_FLAGS.has(flag))).toEqual([]);
    // A challenge must not inject a fault that its program does not tolerate.
    const { nemesis } = planOf(row.id);
    expect(
      nemesis.faults.filter((fault) => !(row.survives ?? ALL_FAULT_KINDS).includes(fault)),
    ).toEqual([]);
  });

  it("each challenge has a unique ID that needs no shell quoting", () => {
    const ids = ROWS.map(({ id }) => id);
    expect(new Set(ids).size).toBe(ids.length);
    expect(ids.filter((id) => !/^[a-z0-9-]+$/.test(id))).toEqual([]);
  });

  it("every challenge refers to a registered program", () => {
    const missing = ROWS.filter(({ program }) => !Object.hasOwn(PROGRAMS, program));
    expect(missing.map(({ id }) => id)).toEqual([]);
  });

  it("the Maelstrom command for each challenge needs no shell quoting", () => {
    for (const row of ROWS) {
      const command = maelstromCommand(row);
      expect(command).toMatch(/^maelstrom\/maelstrom test [-a-z0-9. /]+$/);
      expect(command).toContain(` --bin bin/hearsay -- node ${row.program}`);
      expect(command).not.toContain("--expect");
    }
  });
});

/** The `maelstrom test` flags that challenges may use. */
const MAELSTROM_FLAGS = new Set([
  "-w",
  "--node-count",
  "--time-limit",
  "--rate",
  "--concurrency",
  "--latency",
  "--nemesis",
  "--nemesis-interval",
  "--availability",
  "--consistency-models",
]);

describe("program arguments", () => {
  it("selects args or exactArgs according to the delivery mode", () => {
    const [row] = rowsNamed(["3d"]);
    const argsOf = (delivery: DeliveryMode): readonly string[] =>
      planForChallenge(row!, "1", { ...NO_FAULTS, delivery }).args;
    expect(argsOf("maelstrom")).toEqual(row!.args);
    expect(argsOf("exact")).toEqual(row!.exactArgs);
    expect(planForChallenge(row!, "1", { ...NO_FAULTS, delivery: "maelstrom" }).delivery).toBe(
      "maelstrom",
    );
  });

  it("puts arguments after the program name in the Maelstrom command", () => {
    const [row] = rowsNamed(["1"]);
    expect(maelstromCommand({ ...row!, args: ["--fast", "3"] })).toBe(
      "maelstrom/maelstrom test -w echo --node-count 1 --time-limit 10 --bin bin/hearsay -- node echo --fast 3",
    );
  });
});

const ids = (...patterns: string[]): string[] => rowsNamed(patterns).map(({ id }) => id);

describe("rowsNamed()", () => {
  it("selects challenges by ID or wildcard and returns them in definition order", () => {
    expect(ids("3e", "3d")).toEqual(["3d", "3e"]);
    expect(ids("3*")).toEqual(["3a", "3b", "3c", "3d", "3e"]);
    expect(ids("6b")).toEqual(["6b"]);
    expect(ids("*kv", "4")).toEqual(["4", "lin-kv"]);
    expect(ids("*")).toEqual(ROWS.map(({ id }) => id));
  });

  it.each(["3", "3f", "", "[a-z]*", ".*"])(
    "throws when the pattern %j matches no challenge",
    (pattern) => {
      expect(() => rowsNamed(["1", pattern])).toThrow(/expected one of 1, 2, 3a/);
    },
  );
});
