/** Tests how `hearsay mesh` combines positional arguments and flags. */
import { expect, it } from "vitest";

import { nodeArgumentsOf } from "../../../cli/mesh/arguments.ts";
import { bindAddress } from "../../../cli/shared/values.ts";

const FLAGS = { id: "flag", bind: bindAddress(0)("0.0.0.0"), peers: ["seed:1"] };

it.each([
  [[], FLAGS],
  [["5001"], { id: "flag", bind: { host: "0.0.0.0", port: 5001 } }],
  [["1", "5001"], { id: "1", bind: { port: 5001 } }],
  [["5002", "localhost", "5001"], { id: "flag", peers: ["seed:1", "localhost:5001"] }],
  [["b", "5002", "::1", "5001"], { id: "b", peers: ["seed:1", "[::1]:5001"] }],
])("accepts %j", (words, expected) => {
  expect(nodeArgumentsOf(words, FLAGS)).toMatchObject(expected);
});

it.each([
  [["keygne"], "missing port; the subcommands are"],
  [["delete", "color"], 'invalid port "color"; the subcommands are'],
  [["a/b", "1"], 'invalid ID "a/b"'],
  [["a", "65536"], 'invalid port "65536"'],
  [["1", "localhost", "2", "3"], 'unexpected argument "3"'],
])("rejects %j", (words, problem) => {
  expect(() => nodeArgumentsOf(words, FLAGS)).toThrow(problem);
});

it.each([
  ["localhost:1", "localhost", 1],
  ["5001", "127.0.0.1", 5001],
  [":5001", "", 5001],
  ["::1", "::1", 0],
  ["[::1]", "::1", 0],
  ["[::]:1", "::", 1],
])("parses --bind %s", (text, host, port) => {
  expect(bindAddress(0)(text)).toEqual({ host, port });
});
