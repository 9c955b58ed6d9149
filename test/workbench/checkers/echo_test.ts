/**
 * Tests the echo checker.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { echo } from "../../../workbench/checkers/echo.ts";
import type { Json } from "../../../workbench/checkers/history.ts";
import { done } from "./oracle.ts";

const echoed = (sent: Json, received: Json) =>
  done(0, "echo", sent, { type: "echo_ok", in_reply_to: 1, echo: received });

test("accepts a correct echo of any JSON payload", async () => {
  await fc.assert(
    fc.property(fc.array(fc.jsonValue() as fc.Arbitrary<Json>, { minLength: 1 }), (payloads) => {
      const history = payloads.flatMap((payload) =>
        echoed(payload, JSON.parse(JSON.stringify(payload)) as Json),
      );
      expect(echo(history, "strict")).toEqual({ valid: true, errorCount: 0, errors: [] });
    }),
  );
});

test("reports an operation whose echoed payload differs from the one sent", () => {
  const { valid, errors } = echo([...echoed("a", "a"), ...echoed("b", "B")], "compat");
  expect(valid).toBe(false);
  expect(errors).toMatchObject([{ operation: 2, expected: "b", type: "ok" }]);
});

test("reports a response without an echo field", () => {
  expect(echo(done(0, "echo", "a", { type: "echo_ok" }), "compat").errorCount).toBe(1);
  expect(echo(done(0, "echo", "a", "a"), "compat").errorCount).toBe(1);
});

test("reports an unanswered request, as Maelstrom does", () => {
  for (const type of ["info", "fail"] as const)
    expect(echo(done(0, "echo", "a", "a", type), "compat").errors).toMatchObject([{ type }]);
  const late = done(0, "echo", "a", { type: "echo_ok", echo: "a" }, "info");
  expect(echo(late, "compat").errors).toMatchObject([{ type: "info" }]);
  expect(echo(done(0, "echo", "a").slice(0, 1), "compat").valid).toBe(false);
});

test("an empty history passes in compat mode and is inconclusive in strict mode", () => {
  expect(echo([], "compat").valid).toBe(true);
  expect(echo([], "strict").valid).toBe("unknown");
});
