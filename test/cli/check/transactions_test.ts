/** Tests the transaction models of `hearsay check` on hand-written histories. */
import { describe, expect, it } from "vitest";
// Load the implementation up front, so that the first test's timeout does not include it.
import "../../../cli/check/run.ts";
import { check, op } from "./fixture.ts";

/** Returns a successful transaction. Its reads already have their results in the invocation. */
const txn = (steps: string, process = 0): string =>
  op("txn", `[${steps}]`).replaceAll(":process 0", `:process ${process}`);
const inSessions = (...transactions: string[]): string =>
  transactions.map((steps, process) => txn(steps, process)).join("");
const read = (balances: string): string => op("read", "nil", `{${balances}}`);
/** Joins wrapped lines. */
const unwrapped = (text: string): string => text.replaceAll(/\s+/g, " ");

const FRACTURED_READ = inSessions("[:append :x 1] [:append :y 1]", "[:r :x [1]] [:r :y []]");

describe("consistency models", () => {
  it.each<[string, string, string, string]>([
    ["list-append -c monotonic-atomic-view", "read-committed", "fractured-read", FRACTURED_READ],
    [
      "rw-register -c read-atomic",
      "monotonic-atomic-view",
      "fractured-read",
      inSessions("[:w :x 1] [:w :y 1]", "[:r :y nil] [:r :x 1]"),
    ],
    [
      "rw-register -c causal-cerone",
      "read-atomic",
      "causality-violation",
      inSessions("[:w :x 1]", "[:r :x 1] [:w :y 1]", "[:r :y 1] [:r :x nil]"),
    ],
    [
      "list-append -c causal",
      "serializable",
      "causality-violation",
      txn("[:append :x 1]") + txn("[:r :x []]"),
    ],
    [
      "rw-register -c strong-session-serializable",
      "serializable",
      "no-serial-order (stale read)",
      txn("[:w :x 1]") + txn("[:w :x 2]") + txn("[:r :x 1]"),
    ],
    [
      "rw-register -c serializable",
      "read-committed",
      "no-serial-order (read skew)",
      inSessions("[:w :x 1] [:w :y 1]", "[:r :y 1] [:w :x 2] [:w :y 2]", "[:r :x 1] [:r :y 2]"),
    ],
    [
      "list-append -c snapshot-isolation",
      "causal",
      "no-snapshot-order",
      inSessions(
        "[:r :x []] [:append :y 1] [:append :z 1]",
        "[:r :y []] [:append :x 1] [:append :z 2]",
      ),
    ],
  ])("%s rejects a history that satisfies %s", async (args, allowed, anomaly, history) => {
    const { code, stdout } = await check(args, history);
    expect(stdout).toContain(`${anomaly}: `);
    expect(code).toBe(1);
    expect((await check(args.replace(/\S+$/, allowed), history)).code).toBe(0);
  });

  it("rejects a list that reorders one transaction's appends", async () => {
    const history = inSessions("[:append :x 1] [:append :x 2] [:append :x 3]", "[:r :x [2 1 3]]");
    const { stdout } = await check("list-append -c read-uncommitted", history);
    expect(stdout).toContain("misordered-appends: ");
  });

  it("explains a failed search with only the transactions that it needs", async () => {
    const history = inSessions(
      "[:w :x 1]",
      "[:r :x 1] [:w :y 1]",
      "[:w :x 2] [:w :z 1]",
      "[:r :y 1]",
      "[:r :x 1] [:r :z 1]",
    );
    expect(unwrapped((await check("rw-register", history)).stdout)).toContain(
      'T0 wrote 1 to key "x"; T2 wrote 2 to key "x" and wrote 1 to key "z"; ' +
        'T4 read 1 from key "x" and read 1 from key "z"; ' +
        "T0 completed before T2 was invoked; T2 completed before T4 was invoked. " +
        "These transactions have no order in which each one reads the latest write of every key, as strict-serializable requires.",
    );
  });

  it.each(["update-atomic", "prefix", "parallel-snapshot-isolation", "cursor-stability"])(
    "refuses %s, and warns that --compat checks it only in part",
    async (level) => {
      const refused = await check(`list-append -c ${level}`, FRACTURED_READ);
      expect(refused.stderr).toMatch(/cannot check the consistency model .* read-atomic, /);
      expect(refused.code).toBe(2);
      const { stdout } = await check(`list-append -c ${level} --compat`, FRACTURED_READ);
      expect(unwrapped(stdout)).toContain(`There is no complete check for ${level}`);
    },
  );
});

describe("explanations", () => {
  it.each([
    ["strict-serializable", "realtime", "T0 completed (event 1) before T31 was invoked (event 62)"],
    ["strong-session-serializable", "process", "process 0 executed T0 before T31"],
  ])(
    "omits the transactions between a write and a stale read under %s",
    async (level, suffix, step) => {
      const unrelated = Array.from({ length: 30 }, (_, key) => txn(`[:append ${key} 1]`)).join("");
      const history = txn("[:append :x 1]") + unrelated + txn("[:r :x []]");
      const text = unwrapped((await check(`list-append -c ${level}`, history)).stdout);
      expect(text).toContain(`G-single-item-${suffix} (stale read): `);
      expect(text).toContain(`${step}. So T31 precedes itself`);
    },
  );
});

describe("input", () => {
  it("accepts transactions with any f", async () => {
    const history = op("write", "[[:w :x 1]]") + op("read", "[[:r :x]]", "[[:r :x 1]]");
    expect((await check("rw-register", history)).code).toBe(0);
    const { stdout } = await check("rw-register", history + op("read", "[[:r :x nil]]"));
    expect(stdout).toContain("process 0: T2 r x null");
  });

  it.each(["rw-register", "long-fork"])("%s accepts a status on fail and info", async (model) => {
    const checkWith = (type: string) =>
      check(model, op("txn", "[[:w :x 1]]", ":timed-out", type) + txn("[:r :x 1]", 1));
    expect((await checkWith("info")).code).toBe(0);
    expect((await checkWith("fail")).stdout).toContain("G1a (dirty read): ");
    expect((await checkWith("ok")).code).toBe(2);
  });

  it.each(["ok", "fail", "info"])("refuses a %s event that changes the steps", async (type) => {
    const changes = [
      "[:r :y 5]",
      "[:w :x 1] [:r :y 5] [:w :z 1]",
      "[:r :y 5] [:w :x 1]",
      "[:w :x 2] [:r :y 5]",
      "[:w :z 1] [:r :y 5]",
      "[:r :x 1] [:r :y 5]",
      "[:w :x 1] [:r :y 6]",
    ];
    for (const steps of changes) {
      const history = op("txn", "[[:w :x 1] [:r :y 5]]", `[${steps}]`, type);
      const { code, stderr } = await check("rw-register", history);
      expect(stderr, steps).toContain("must repeat the steps of its invocation");
      expect(code).toBe(2);
    }
  });

  it("accepts nil as the result of a read that was invoked with an empty list", async () => {
    const history =
      op("txn", "[[:r :x []]]", "[[:r :x nil]]") + txn("[:append :x 1]") + txn("[:r :x [1]]");
    expect(await check("list-append", history)).toMatchObject({ code: 0, stderr: "" });
  });

  it.each<[string, string, string]>([
    ["list-append", "must repeat the steps", op("txn", "[[:append :x 1]]", "[]")],
    ["list-append", "already written", txn("[:append :x 1]") + txn("[:append :x 1]")],
    ["list-append", "must not be null", txn("[:append :x nil]")],
    ["list-append", "an array or null", op("txn", "[[:r :x nil]]", "[[:r :x 1]]", "fail")],
    ["rw-register", "must not be null", txn("[:w :x nil]")],
    ["rw-register", "must not be null", txn("[:r nil nil]")],
    ["rw-register", "must be [f, key, value]", txn("[:w :x 1 2]")],
    ["rw-register", "must be [f, key, value]", txn("[:r :x]")],
    ["rw-register", "array of micro-operations", op("txn", "[[:w :x 1]]", "nil")],
    ["rw-register", "after an info", op("txn", "[[:w :x 1]]", "nil", "info") + txn("[:r :x nil]")],
    ["long-fork", "only once", txn("[:w :x 1]") + txn("[:w :x 2]")],
    ["long-fork", "the only step", txn("[:w :x 1] [:r :y nil]")],
    ["long-fork --group-size 2", "group size is 2", txn("[:r :x nil]")],
    ["bank", "a transfer must be", op("transfer", "{:from 0 :to 1 :amount -1}")],
    ["bank", "a transfer must be", op("transfer", "{:from 0 :to 1 :amount 1 :fee 1}")],
    [
      "bank",
      "but completed with",
      op("transfer", "{:from 0 :to 1 :amount 1}", "{:from 0 :to 1 :amount 2}"),
    ],
    ["bank", "integer balances", op("read", "nil", '{0 "5"}')],
    ["bank --group-size 2", "does not apply", ""],
  ])("%s refuses a history with the message %j", async (args, message, history) => {
    const { code, stderr } = await check(args, history);
    expect(stderr).toContain(message);
    expect(code).toBe(2);
  });
});

describe("bank and long-fork", () => {
  const TRANSFER = "{:from 0 :to 1 :amount 3}";
  const OPENING = read("0 5, 1 0");

  it.each<[string, string, number, string]>([
    ["bank", "wrong-total", 1, OPENING + read("0 5, 1 3")],
    ["bank --total-amount 6", "wrong-total", 1, OPENING],
    ["bank", "negative-value", 1, read("0 6, 1 -1")],
    ["bank", "nil-balance", 1, read("0 5, 1 nil")],
    ["bank", "unexpected-key", 1, OPENING + read("0 5, 1 0, 2 0")],
    ["bank", "missing-account", 0, OPENING + read("0 5")],
    ["bank", "unexplained-balances", 0, OPENING + op("transfer", TRANSFER) + OPENING],
    [
      "bank",
      "unexplained-balances",
      0,
      OPENING + op("transfer", TRANSFER, "[:negative 0 -1]", "fail") + read("0 2, 1 3"),
    ],
    [
      "long-fork --group-size 2",
      "long-fork",
      1,
      inSessions("[:w :x 1]", "[:w :y 1]", "[:r :x 1] [:r :y nil]", "[:r :y 1] [:r :x nil]"),
    ],
    [
      "long-fork",
      "G1a (dirty read)",
      0,
      op("txn", "[[:w :x 1]]", "nil", "fail") + txn("[:r :x 1]"),
    ],
  ])(
    "%s reports %s, and exits with %i under --compat",
    async (args, anomaly, compatCode, history) => {
      const { code, stdout } = await check(args, history);
      expect(stdout).toContain(`${anomaly}: `);
      expect(code).toBe(1);
      expect((await check(`${args} --compat`, history)).code).toBe(compatCode);
    },
  );

  it("accepts an overdraft with --allow-negative-balances", async () => {
    const history = OPENING + op("transfer", TRANSFER).repeat(2) + read("0 -1, 1 6");
    expect((await check("bank --allow-negative-balances --total-amount 5", history)).code).toBe(0);
  });

  it("is inconclusive if no balance was read", async () => {
    expect((await check("bank", op("transfer", TRANSFER))).code).toBe(3);
  });

  it.each(["nil", "{}"])("is inconclusive if every read returns %s", async (balances) => {
    const history = op("read", "nil", balances) + op("transfer", TRANSFER, TRANSFER, "info");
    expect((await check("bank", history)).code).toBe(3);
    expect((await check("bank --compat", history)).code).toBe(0);
    expect((await check("bank --total-amount 5", history)).code).toBe(1);
  });

  it("says that a total was taken from the first read", async () => {
    const history = read("0 4, 1 0") + OPENING;
    expect((await check("bank", history)).stdout).toContain("instead of the first read's 4");
    expect((await check("bank --total-amount 5", history)).stdout).toContain("instead of 5");
  });

  it("explains a stale read and points to --compat", async () => {
    const timeouts = Array.from({ length: 10 }, (_, at) =>
      op("transfer", TRANSFER, TRANSFER, "info").replaceAll(":process 0", `:process ${at + 1}`),
    );
    const history = OPENING + op("transfer", TRANSFER) + timeouts.join("") + OPENING;
    const text = unwrapped((await check("bank", history)).stdout);
    expect(text).toContain("the transfer at event 2 completed before the second read began");
    expect(text).toContain("event 2, process 0: transfer");
    expect(text).toContain("stale snapshot");
    expect(text).toContain("--compat checks only Jepsen's invariant");
  });
});
