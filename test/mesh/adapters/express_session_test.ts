/** A smoke test of `MeshSessionStore`. express_session_store_slow_test.ts tests the details. */
import session from "express-session";
import { expect, test } from "vitest";

import { MeshSessionStore } from "../../../mesh/adapters/express_session.ts";
import { Mesh } from "../../../mesh/mod.ts";

test("a login and a logout reach the other server", async () => {
  await using a = await Mesh.open();
  await using b = await Mesh.open({ peers: [a.status().address] });
  await b.joined();
  const first = new MeshSessionStore(a);
  const second = new MeshSessionStore(b);
  await first.set("id", { cookie: new session.Cookie(), role: "admin" });
  expect(await second.get("id")).toMatchObject({ role: "admin" });
  await second.destroy("id");
  expect(await first.get("id")).toBeNull();
});
