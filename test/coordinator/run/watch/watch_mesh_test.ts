/** Tests watching a mesh through one of its members. */
import { expect, it, onTestFinished } from "vitest";

import { LiveFeed } from "../../../../coordinator/ui/web/live_feed.ts";
import { watchMesh } from "../../../../coordinator/run/watch/watch_mesh.ts";
import { Mesh } from "../../../../robots/mesh/mod.ts";
import { eventually } from "../../../support/eventually.ts";

it("receives events from every mesh member without becoming a member", async () => {
  const a = await Mesh.open({ id: "a" });
  onTestFinished(() => a.close());
  const b = await Mesh.open({ id: "b", peers: [a.status().address] });
  onTestFinished(() => b.close());
  const { live, observer } = await watchMesh(new LiveFeed(), a.status().address, undefined);
  onTestFinished(() => {
    live.end("over");
    return observer.close();
  });
  a.set("message", "hello");
  const { tally } = live;
  await eventually(() => tally.robots.has("a") && tally.robots.has("b"));
  await eventually(() => tally.messages.sent > 0 && tally.messages.delivered > 0);
  expect(a.status().alive).toBe(1);
});
