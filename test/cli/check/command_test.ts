import { describe, expect, it } from "vitest";
// Load the implementation up front, so that the first test's timeout does not include it.
import "../../../cli/check/run.ts";
import { check, op } from "./fixture.ts";

const read = (value: string): string => op("read", "nil", value);
const pending = (f: string, value: number): string =>
  `{:process 9 :type :invoke :f :${f} :value ${value}}\n`;
const WRITE = op("write", "1");
const NEMESIS = String.raw`{:process :nemesis :type :info :value [#{"]\""} \( ##Inf #object[a.B 0x1f "x"]]}`;
const STALE_TXN =
  op("txn", "[[:append :x 1]]") + op("txn", "[[:r :x nil]]") + op("txn", "[[:r :x [1]]]");
const VALID = {
  "cas-register": WRITE + read("1"),
  kv: op("put", '"a"') + op("get", "nil", '"a"'),
  queue: op("enqueue", "1") + op("dequeue", "nil", "1"),
  mutex: op("acquire") + op("release"),
  "list-append": op("txn", "[[:append :x 1]]") + op("txn", "[[:r :x [1]]]"),
  "rw-register": op("txn", "[[:w :x 1] [:w :y 1]]") + op("txn", "[[:r :x 1]]"),
  bank: op("transfer", "{:from 0 :to 1 :amount 1}") + read("{0 9, 1 1}"),
  "set-full": op("add", "1") + read("#{1}"),
  counter: op("add", "1") + read("1"),
  "unique-ids": op("generate", "nil", "1"),
  echo: op("echo", "1"),
  kafka:
    op("assign", "[7]") +
    op("send", "[[:send 7 1]]", "[[:send 7 [0 1]]]") +
    op("poll", "[[:poll]]", "[[:poll {7 [[0 1]]}]]"),
};

describe("verdicts", () => {
  it.each(Object.keys(VALID))(
    "%s accepts neither another model's history nor an empty one",
    async (model) => {
      for (const [name, source] of Object.entries(VALID))
        expect((await check(model, source)).code, name).toBe(name === model ? 0 : 2);
      const { code, stdout } = await check(model, "", "[]", NEMESIS);
      expect(stdout).toContain("3 unknown");
      expect(code).toBe(3);
    },
  );

  it.each<[string, string, (value: string) => string, string, string]>([
    [
      "vectors and comments",
      "cas-register",
      (v) => `; {"\n[${WRITE}${NEMESIS} #_{:a 1} ${read(v)}]`,
      "1",
      "2",
    ],
    [
      "tagged records",
      "cas-register",
      (v) => `(${WRITE}${read(v)})`.replaceAll("{", "#jepsen.history.Op{"),
      "1N",
      "2",
    ],
    [
      "large integers",
      "cas-register",
      (v) => op("write", "9007199254740993") + read(v),
      "9007199254740993N",
      "9007199254740992",
    ],
    [
      "large integers in JSON",
      "cas-register --initial-value 9007199254740993",
      (v) =>
        `[{"process":0,"type":"invoke","f":"read"},\n{"process":0,"type":"ok","f":"read","value":${v}},
        {"process":0,"type":"invoke","f":"write","value":1},{"process":0,"type":"ok","f":"write","value":1},
        {"process":0,"type":"invoke","f":"read"},{"process":0,"type":"ok","f":"read","value":1}]`,
      "9007199254740993",
      "9007199254740992",
    ],
    ["sets", "cas-register", (v) => op("write", "#{:a :b}") + read(v), "#{:b :a}", "#{:a}"],
    [
      "pairs without keys",
      "cas-register",
      (v) => op("write", "[1 1]") + op("write", "[2 2]") + read(v),
      "[2 2]",
      "[1 1]",
    ],
    ["unfinished writes", "cas-register", (v) => pending("write", 2) + WRITE + read(v), "2", "3"],
    [
      "a null initial value",
      "cas-register --initial-value null",
      (v) => read(v) + WRITE + read("1"),
      "nil",
      '""',
    ],
    [
      "independent registers",
      "cas-register",
      (v) =>
        op("write", "[:a 1]", ":timeout", "info") +
        op("write", "[:b 2]") +
        op("read", "[:a nil]", `[:a ${v}]`),
      "1",
      "2",
    ],
    [
      "independent mutexes",
      "mutex",
      (v) => op("acquire", "[:a nil]") + op("acquire", `[${v} nil]`),
      ":b",
      ":a",
    ],
    [
      "independent sets",
      "set-full",
      (v) => op("add", "[:a 1]") + op("read", "[:a nil]", `[:a ${v}]`),
      "#{1}",
      "#{}",
    ],
    [
      "a counter's lower bound",
      "counter",
      (v) => op("add", "5") + pending("add", -2) + read(v),
      "3",
      "2",
    ],
    [
      "a counter's upper bound",
      "counter",
      (v) => op("add", "5", "5", "fail") + pending("add", 2) + read(v) + op("add", "1"),
      "2",
      "3",
    ],
  ])("separates valid from invalid histories with %s", async (_, args, source, good, bad) => {
    expect(await check(args, source(good))).toMatchObject({ code: 0, stderr: "" });
    expect(await check(args, source(bad))).toMatchObject({ code: 1, stderr: "" });
  });

  it.each([
    ["a stale read of nil", WRITE + read("nil"), 1],
    ["only failures", op("write", "1", "1", "fail"), 3],
  ])("warns about %s, which passes only with --compat", async (_, source, code) => {
    expect((await check("cas-register --compat", source)).stdout).toMatch(
      /^VALID \(only with.*\n {2}warning/,
    );
    expect((await check("cas-register", source)).code).toBe(code);
  });

  it("checks every consistency model that is given", async () => {
    expect((await check("list-append -c serializable", STALE_TXN)).code).toBe(0);
    expect(
      (await check("list-append -c strict-serializable -c serializable", STALE_TXN)).code,
    ).toBe(1);
  });

  it("continues after a malformed file and reports the lines of an anomaly", async () => {
    const { code, stdout } = await check(
      "cas-register --json",
      "{",
      `${NEMESIS}\n${WRITE}${read("2")}`,
    );
    expect(code).toBe(1);
    expect(JSON.parse(stdout)).toMatchObject({
      valid: false,
      files: [{ valid: "unknown" }, { anomalies: [{ lines: [5] }] }],
    });
  });
});

describe("errors", () => {
  it.each([
    `${WRITE}{:process 0\n${WRITE}`,
    `${WRITE}{:process 0 :type :invoke :f :read :value}`,
    `${WRITE}{:process 0 :type :invoke :f :read :value [1)}`,
    `${WRITE}{:process 0 :type :invoke :f :read :f :write}`,
    `${WRITE}{:process 1.5 :type :invoke :f :read}`,
    `${WRITE}{:process 0 :type :ok :f :read}`,
    `${WRITE}{:value "a}`,
    `${WRITE}{:value ${"[".repeat(300)}`,
    `${WRITE}${op("cas", "1")}`,
    `\n${op("cas", "[nil 1]", "false")}`,
    `\n${op("read", "[:a nil]", "[:b nil]")}`,
    `\n${op("read", "[:a nil]", "1")}`,
    `\n${WRITE.replace(":write", ":read")}`,
    `\n[${WRITE}`,
    `[${WRITE}] []`,
    '{"process":"nemesis"}\n\n{"process":}',
  ])("names the line of malformed input %#", async (source) => {
    const { code, stderr } = await check("cas-register", source);
    expect(stderr).toContain("history0, line 3: ");
    expect(code).toBe(2);
  });

  it.each([
    ["counter --initial-value 0", "--initial-value does not apply"],
    ["cas-register -c serializable", "--consistency-models does not apply"],
    ["mutex --report .", "cannot write .: is a directory"],
    ["list-append -c prefix", "cannot check the consistency model"],
  ])("rejects the options %s", async (args, message) => {
    const { code, stderr } = await check(args, "");
    expect(stderr).toContain(message);
    expect(code).toBe(2);
  });
});
