import { expect, test } from "vitest";
import { LinTso } from "../../../../workbench/maelstrom/services/lin_tso.ts";
import { request } from "../../../support/store_requests.ts";

test("issues consecutive timestamps from 0 across all clients", () => {
  const oracle = new LinTso();
  for (let ts = 0; ts < 1000; ts++)
    expect(oracle.handle(request(`n${ts % 3}`, { type: "ts" }))).toEqual({ type: "ts_ok", ts });
});

test("returns error code 10 for an unsupported request and does not advance the timestamp", () => {
  const oracle = new LinTso();
  expect(oracle.handle(request("n0", { type: "read", key: 1 }))).toMatchObject({
    type: "error",
    code: 10,
  });
  expect(oracle.handle(request("n0", { type: "ts" }))).toEqual({ type: "ts_ok", ts: 0 });
});
