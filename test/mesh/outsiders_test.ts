/** Tests that strangers, expelled members and unrelated meshes cannot affect a mesh. */
import { expect, test } from "vitest";
import { simulateMesh } from "../support/simulated_mesh.ts";

const PORT = 7946;
const KEY = new Uint8Array(32).fill(7);
const NEXT_KEY = new Uint8Array(32).fill(8);

/** A short and a long datagram of every kind. */
const JUNK = [1, 300].flatMap((size) =>
  Array.from({ length: 10 }, (_, kind) => Buffer.alloc(size, kind)),
);

test("a stranger that relays the responses to its junk attracts no traffic", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"], { keys: [KEY] });
    const first = sim.host("a").ip;
    const second = sim.host("b").ip;
    const socket = await sim.host("stranger").spawn().platform.bindUdp("0.0.0.0", PORT);
    socket.listen((bytes, ip) => socket.send(bytes, ip === first ? second : first, PORT));
    for (const ip of [first, second]) for (const bytes of JUNK) socket.send(bytes, ip, PORT);
    await sim.sleep(1000);
    let attracted = 0;
    sim.drop(({ to }) => to === "stranger" && ++attracted > 0);
    a.set("key", 1);
    await sim.sleep(2000);
    expect([b.get("key"), attracted]).toEqual([1, 0]);
  }));

test("ignores datagrams from source port 0", () =>
  simulateMesh(async (sim) => {
    await sim.open("a", { keys: [KEY] });
    const receive = sim.host("a").networkInterface.receiverAt(PORT)!;
    for (const bytes of JUNK) receive(bytes, sim.host("stranger").ip, 0);
    await sim.sleep(1000);
    expect(sim.process("a").usage.datagramsSent).toBe(0);
  }));

test.each([0, 1000])(
  "a removed key neither reads nor writes (%i ms between rotation steps)",
  (pauseMs) =>
    simulateMesh(async (sim) => {
      const [a, b, expelled] = await sim.openAll(["a", "b", "expelled"], { keys: [KEY] });
      for (const step of ["add", "use", "remove"] as const) {
        await sim.sleep(pauseMs);
        for (const { keyring } of [a, b]) keyring[step](step === "remove" ? KEY : NEXT_KEY);
      }
      a.set("secret", 1);
      expelled.set("forged", 1);
      await sim.until(() => b.get("secret") === 1, 200);
      await sim.sleep(30_000);
      expect([expelled.get("secret"), a.get("forged")]).toEqual([undefined, undefined]);
      expelled.keyring.replace([NEXT_KEY]);
      await sim.until(() => expelled.get("secret") === 1);
    }),
);

test.each([
  ["still considered alive", 0],
  ["dead", 20_000],
  ["reaped", 60_000],
])("does not merge with another node at the address of a member that is %s", (_state, delayMs) =>
  simulateMesh(async (sim) => {
    const options = { keys: [KEY], reapTimeoutMs: 30_000 };
    const shop = await sim.open("a", options);
    await (await sim.open("b", { ...options, seeds: ["a"] })).joined();
    sim.kill("b");
    await sim.sleep(delayMs);
    const blog = await sim.open("b", { ...options, id: "blog" });
    shop.set("owner", "shop");
    blog.set("owner", "blog");
    await sim.sleep(60_000);
    expect([shop.get("owner"), blog.get("owner"), blog.peers]).toEqual(["shop", "blog", []]);
    sim.kill("b");
    const returned = await sim.open("b", options);
    await sim.until(() => returned.get("owner") === "shop");
  }),
);
