/** Tests the formats that `hearsay check` reads, and its refusal of input that it does not understand. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { describe, expect, it } from "vitest";
import { parseHistory } from "../../../workbench/maelstrom/history/history_file.ts";
// Load the implementation up front, so that the first test's timeout does not include it.
import "../../../cli/check/run.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { check, op } from "./fixture.ts";

const WRITE = op("write", "1");

/** Adds fields to the invocation and the completion of an operation in EDN. */
function withFields(lines: string, invocation: string, completion = invocation): string {
  const [first, second] = lines.split("}\n");
  return `${first} ${invocation}}\n${second} ${completion}}\n`;
}

const textLines = (value: number) => [
  "0\t:invoke\t:write\t1",
  '0   :info   :write  :timed-out  indeterminate: "lost\n  at a second line',
  ":nemesis\t:info\t:start\t#<Unreadable [>",
  "1\t:invoke\t:cas\t[1 2]",
  "1\t:ok\t:cas\t[1 2]",
  "1\t:invoke\t:read\tnil",
  `1\t:ok\t:read\t${value}`,
];

const logOf = (prefix: string) => (value: number) =>
  [
    "INFO jepsen.core - Running test",
    ...textLines(value).map((line) => prefix + line),
    "{:op\n {:type :ok, :f :read}}",
  ].join("\n");

const edn = (value: number) => op("write", "2") + op("read", "nil", String(value));

describe("formats", () => {
  it.each<[string, (value: number) => string | Buffer]>([
    ["history.txt", (value) => textLines(value).join("\r\n")],
    ["an old jepsen.log", logOf("INFO  jepsen.util - ")],
    [
      "a new jepsen.log",
      logOf("2024-01-01 10:00:00,000{GMT}\tINFO\t[jepsen worker 0] jepsen.util: "),
    ],
    [
      "Jepsen's console output",
      logOf("INFO [2024-01-01 10:00:00,000] jepsen worker 0 - jepsen.print "),
    ],
    [
      "JSON that starts with null",
      (value) =>
        ["invoke", "ok"]
          .map((type) => `{"error":null,"type":"${type}","f":"write","value":2}`)
          .join("") + `{"type":"invoke","f":"read"}{"type":"ok","f":"read","value":${value}}`,
    ],
    [
      "large decimal integers",
      (value) => op("write", "90071992547409932M") + op("read", "nil", `9007199254740993${value}M`),
    ],
    ["gzip", (value) => gzipSync(edn(value))],
    ["a byte order mark", (value) => `\uFEFF${edn(value)}`],
    [
      "comments that end with a carriage return",
      (value) => `; comment\r${edn(value).replaceAll("\n", "\r")}`,
    ],
    ["named processes", (value) => edn(value).replaceAll(":process 0", ':process "alice"')],
    ["events without a process", (value) => edn(value).replaceAll(":process 0", "")],
    [
      "Clojure's own literals",
      (value) =>
        withFields(op("write", "1", "1", "fail"), "", String.raw`:error [#"\d" #'a/b 1/2]`) +
        edn(value),
    ],
    [
      "a key field",
      (value) =>
        withFields(op("write", "2"), ':key "a"') +
        withFields(op("write", "1"), ':key "b"') +
        withFields(op("read", "nil", String(value)), ':key "a"', ""),
    ],
  ])("reads %s", async (_, source) => {
    expect(await check("cas-register", source(2))).toMatchObject({ code: 0, stderr: "" });
    expect(await check("cas-register", source(1))).toMatchObject({ code: 1, stderr: "" });
  });

  it.each([
    String.raw`; a {comment
     [#jepsen.history.Op{:process 0, :type :invoke, :f :write, :value ["a\"é
     " \} #{2 1} -1.5e3 12345678901234567890]} #_ {:a 1} ; another
      {:process 0 :type :ok :f :write :value nil :error ##Inf}]`,
    '[{"process": 0, "type": "invoke", "value": [true, null, -1.5e3, "\\u00e9"]},\n{"process": 0}]',
    textLines(1).join("\n"),
  ])("gives the same result wherever the chunks of source %# end", async (source) => {
    // The padding ends the detection of the format, so that each later chunk is parsed on arrival.
    const start = source.indexOf("\n");
    const text = source.slice(0, start) + " ".repeat(5000) + source.slice(start);
    const whole = await parseHistory([text]);
    expect(whole.history.length).toBeGreaterThan(1);
    for (let at = start + 5000; at < text.length; at++)
      expect(await parseHistory([text.slice(0, at), text.slice(at)]), `at ${at}`).toEqual(whole);
  });

  it("distinguishes keywords that have the same hash", async () => {
    const { history } = await parseHistory([op("write", "[:Aa :BB :Aa]")]);
    expect(history[0]!.value).toEqual(["Aa", "BB", "Aa"]);
  });

  it("streams a file that is larger than the longest string", async () => {
    const chunk = "x".repeat(2 ** 20);
    const { history } = await parseHistory([
      WRITE,
      ";",
      ...Array.from({ length: 520 }, () => chunk),
    ]);
    expect(history).toHaveLength(2);
  });
});

describe("input that would hide a violation", () => {
  it.each<[string, string | Buffer, string]>([
    ["cas-register", withFields(WRITE, ":table 1 :row 2"), "--ignore-fields table,row"],
    ["cas-register", withFields(WRITE, ":table 1", ":row 2"), 'unknown fields "table", "row"'],
    ["cas-register", withFields(WRITE, ":retried? true"), "--ignore-fields 'retried?'"],
    ["list-append", withFields(op("txn", "[]"), ":key 1"), "does not use the key field"],
    ["cas-register", withFields(WRITE, ":key 1") + WRITE, "every operation must have a key"],
    ["cas-register", withFields(WRITE, ":key 1", ":key 2"), "expected the key 1"],
    ["cas-register", withFields(WRITE, "", ":error :timeout"), "is ok but has the error"],
    ["cas-register", withFields(WRITE, ":time 2", ":time 1"), "must be in real-time order"],
    ["cas-register", withFields(WRITE, ':time "noon"'), "time must be a number"],
    ["cas-register", withFields(WRITE, ":index 1", ":index 0"), "increasing"],
    ["cas-register", withFields(WRITE, ":final? 1"), "must be true or false"],
    ["cas-register", op("write", "1", "2"), "invoked with 1 but completed with 2"],
    ["cas-register", op("write", '"a"', '"b"', "info"), "but completed with"],
    ["cas-register", op("cas", "[1 2]", "[1 3]", "fail"), "but completed with"],
    ["cas-register", op("read", ":a", "1"), "read takes no argument"],
    ["cas-register", WRITE.replaceAll("0", ":nemesis"), "the nemesis cannot perform"],
    ["cas-register", WRITE + WRITE.replaceAll(":process 0", ""), "must have a process"],
    ["cas-register", op("write", "[1 ...]"), "expected a value"],
    ["cas-register", '{"process":0,"type":"ok","type":"invoke"}', "duplicate map key"],
    ["cas-register", "0\t:invoke\t:read\tnil\nsomething else", "line 2: expected a process"],
    ["register", ":nemesis\t:info\t:start\tnil\n0 ok read 1", "line 2: expected a process"],
    ["register", "jepsen.util: [12] 0\t:invoke\t:read\tnil", "line 1: expected a process"],
    ["register", "0\t:invoke\t:write\t1 2", "is an invocation but has the error 2"],
    ["mutex", op("acquire").replaceAll("0", ":nemesis"), "the nemesis cannot perform"],
    ["register", Buffer.concat([gzipSync(WRITE), Buffer.of(0), gzipSync(WRITE)]), "data follows"],
    ["cas-register", "a shopping list", "expected EDN, JSON"],
    ["cas-register", gzipSync(WRITE).subarray(0, -9), "the gzip data is truncated"],
    ["cas-register", Buffer.from(op("write", '"\u00FF"'), "latin1"), "not UTF-8"],
    ["register", op("cas", "[1 2]"), "does not support the operation"],
    ["mutex", op("acquire", ":lock-a"), "name a lock in a key field"],
    ["queue", op("enqueue"), "other than null"],
    ["kv", op("append", "1"), "must be a string"],
    ["multi-register", op("txn", "[[:write :x 1]]", "[]"), "but completed with"],
    ["multi-register", op("txn", '[[:write 1 1] [:write "1" 1]]'), "name the same register"],
    ["multi-register", op("txn", "[[:cas :x 1]]"), "must be an array of"],
  ])("%s refuses input %#", async (model, source, message) => {
    const { code, stderr } = await check(model, source);
    expect(stderr).toContain(message);
    expect(code).toBe(2);
  });

  it.each([
    [
      "queue",
      op("enqueue", "1"),
      op("dequeue", "nil", ":empty", "fail"),
      op("dequeue", "nil", "1"),
    ],
    [
      "cas-register",
      WRITE,
      op("cas", "[1 2]", ":precondition-failed", "fail"),
      op("read", "nil", "1"),
    ],
  ])("%s verifies an error that is recorded as the value", async (model, update, failure, read) => {
    expect((await check(model, failure + update + read)).code).toBe(0);
    expect((await check(model, update + failure)).code).toBe(1);
  });

  it("ignores a field only on request, or with a warning in compat mode", async () => {
    const source = withFields(WRITE, ":table 1 :time 2", ":time 1") + op("read", "nil", "1");
    expect((await check("register --ignore-fields table,time", source)).code).toBe(0);
    expect((await check("register --compat", source)).stdout).toMatch(
      /only with --compat[^]*"table"/,
    );
  });

  it("ignores the values of a mutex only in compat mode, with a warning", async () => {
    const source = op("acquire", "nil", "17");
    expect((await check("mutex", source)).code).toBe(2);
    expect((await check("mutex --compat", source)).stdout).toMatch(
      /^VALID \(only with --compat[^]*: 1 valid with warnings/,
    );
  });

  it("exits with 2 for an unusable file, even beside an inconclusive one", async () => {
    expect((await check("register", "", "{")).code).toBe(2);
  });
});

it("refuses a report that would overwrite a history, even one that is not being checked", async () => {
  const file = join(tempDirectory(), "history");
  writeFileSync(file, WRITE);
  expect(await check(`register --report ${file}`, WRITE)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("is not a page"),
  });
});

function modelFile(source: string): string {
  const file = join(tempDirectory(), "model.mjs");
  writeFileSync(file, source);
  return file;
}

it("checks a history against the file's default export", async () => {
  const file = modelFile(
    "export default { init: () => 0, step: (n, { output }) => [output === n, n + 1] }",
  );
  expect((await check(file, next("0") + next("1"))).code).toBe(0);
  expect((await check(file, next("0") + next("0"))).code).toBe(1);
});

const next = (value: string) => op("next", "nil", value);

describe("--model FILE", () => {
  it.each([
    ["export const model = {}", "the default export must be an object", 2],
    ["export default { init: () => 0 }", "model.step must be a function", 2],
    ["export default { init: () => 0, step() { throw new Error('oops') } }", "Error: oops", 2],
  ])("reports %s as unusable", async (source, message, code) => {
    expect(await check(modelFile(source), WRITE)).toMatchObject({
      code,
      stderr: expect.stringContaining(message),
    });
  });

  it("gives an inconclusive verdict at --timeout", async () => {
    const file = modelFile("export default { init: () => 0, step() { for (;;); } }");
    const { code, stdout } = await check(`${file} --timeout 50ms`, WRITE);
    expect(stdout).toMatch(/^UNKNOWN.*\n {2}timeout/);
    expect(code).toBe(3);
  });
});
