/** Checks that strict mode catches every kind of false response to the lin-kv workload. */
import { expect, test } from "vitest";
import type { Node, NodeProgram } from "../../../workbench/node/node.ts";
import { checkHistory, testNode } from "../../../workbench/testing/mod.ts";
import linKv from "./correct/lin_kv.ts";
import {
  dropEveryTenth,
  failEveryTenth,
  interceptRequests,
  mapResponses,
} from "./parts/intercept.ts";

type Lie = (node: Node) => Node;

/** Responds to every tenth request with an error instead of handling it. */
function refuse(
  type: string,
  error: "key-does-not-exist" | "key-already-exists" | "precondition-failed" | "abort",
): Lie {
  return (node) => {
    let requests = 0;
    return interceptRequests(node, type, (request, handle) => {
      if (requests++ % 10 === 0) throw node.error(error);
      return handle(request);
    });
  };
}

function read(value: unknown): Lie {
  return (node) => {
    let reads = 0;
    return mapResponses(node, "read", (response) =>
      ++reads % 10 === 0 ? { ...response, value } : response,
    );
  };
}

async function verdictsOf(lie: Lie): Promise<unknown[]> {
  const program: NodeProgram = (node) => linKv(lie(node));
  const options = { nodeCount: 1, concurrency: 2, rate: 100, timeLimitMs: 3000 };
  const { valid, history } = await testNode(program, { workload: "lin-kv", ...options });
  return [valid, checkHistory(history, { model: "lin-kv" }).valid];
}

test.each<[string, Lie]>([
  ["a read of another value", read(0)],
  ["a read of a value that was never written", read("0")],
  ["a read of null", read(null)],
  ["a write that is acknowledged but dropped", (node) => dropEveryTenth(node, "write")],
  ["a cas that is acknowledged but dropped", (node) => dropEveryTenth(node, "cas")],
  ["a write that fails but takes effect", (node) => failEveryTenth(node, "write", "abort")],
  ["a cas that fails but takes effect", (node) => failEveryTenth(node, "cas", "abort")],
  ["a read that denies an existing key", refuse("read", "key-does-not-exist")],
  ["a write that denies an existing key", refuse("write", "key-does-not-exist")],
  ["a cas that denies an existing key", refuse("cas", "key-does-not-exist")],
  ["a cas that denies a matching value", refuse("cas", "precondition-failed")],
  ["a write that claims a missing key exists", refuse("write", "key-already-exists")],
])("a test and its recheck both catch %s", async (_, lie) => {
  expect(await verdictsOf(lie)).toEqual([false, false]);
});

test("a refusal that says nothing about the value is not a lie", async () => {
  expect(await verdictsOf(refuse("cas", "abort"))).toEqual([true, true]);
});
