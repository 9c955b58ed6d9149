/**
 * Goal: nodes find each other over HTTPS and with a key, and keep out whoever has none.
 */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";

import { FaultyTransport } from "../../../robots/faults/faulty_transport.ts";
import type { Transport } from "../../../robots/transport/transport.ts";
import { selfSigned } from "../../support/certificate.ts";
import { eventually } from "../../support/eventually.ts";
import { freePorts } from "../../support/free_ports.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { ask, openCluster, openScores } from "../../support/scores_cluster.ts";

test("nodes speak HTTPS with each other, and trust the certificate that they share", async (context) => {
  const files = selfSigned(context);
  const tls = { cert: readFileSync(files.cert, "utf8"), key: readFileSync(files.key, "utf8") };
  const [a, b] = await openCluster(2, { tls, keys: ["a key that nobody guesses"] });
  expect(a!.url).toMatch(/^https:/);
  await eventually(() => a!.mesh.peers.length === 1);
  a!.mesh.set("eve", [1, 2]);
  await eventually(() => b!.mesh.get("eve") !== undefined);
});

test("a certificate that is none is refused in one line", async () => {
  const tls = { cert: "none", key: "none" };
  await expect(openScores({ tls })).rejects.toThrow(/^cannot serve HTTPS because .* must be PEM/);
});

test("nodes with another rule say so, once", async () => {
  const lines: string[][] = [[], []];
  const first = await openScores({ id: "a", warn: (line) => lines[0]!.push(line) });
  const peers = [new URL(first.url).host];
  await openScores({ id: "b", merge: "max", peers, warn: (line) => lines[1]!.push(line) });
  await eventually(() => lines.flat().length === 2);
  expect(lines).toEqual([
    ["b has --merge max, and this node last: they share scores once both have the same"],
    ["a has --merge last, and this node max: they share scores once both have the same"],
  ]);
});

test.each(["memory", "a folder"])(
  "of two nodes with one name the later one goes on under another, with all that it was told: in %s",
  async (place) => {
    const [port] = await freePorts(1);
    let faults!: FaultyTransport;
    const plan = { rules: [{ kind: "loss", rate: 1 }] } as const;
    const through = (inner: Transport): Transport =>
      (faults = new FaultyTransport({ inner, plan, seed: "" }));
    const first = await openScores({ id: "a", peers: [`127.0.0.1:${port}`], through });
    const lines: string[] = [];
    const kept = place === "memory" ? {} : { dir: tempDirectory() };
    const later = await openScores({ id: "a", port: port!, warn: (l) => lines.push(l), ...kept });
    expect((await ask(later, "POST /update?playerId=eve&score=1")).status).toBe(200);
    // Only now they can meet.
    faults.setPlan({ rules: [] });
    await eventually(async () => (await ask(first, "GET /state")).text.includes("eve"));
    const { id } = later.mesh;
    expect(id).toMatch(/^a-[0-9a-f]{4}$/);
    expect(lines).toEqual([`another node is named a, too: this one goes on as ${id}`]);
    expect(first.mesh.id).toBe("a");
  },
);

test("a folder whose players do not show with another rule says so", async () => {
  const dir = tempDirectory();
  const first = await openScores({ dir, warn: () => {} });
  await ask(first, "POST /update?playerId=eve&score=1");
  await first.close();
  const lines: string[] = [];
  await openScores({ dir, merge: "max", warn: (line) => lines.push(line) });
  expect(lines).toEqual([
    "players of this node were kept with --merge last, and do not show with max",
  ]);
});

test("a node that nobody answers says what all need to have in common", async () => {
  const lines: string[] = [];
  await openScores({ peers: ["127.0.0.1:9"], warn: (line) => lines.push(line) });
  await eventually(() => lines.length > 0);
  expect(lines).toEqual([
    "no other node has joined: all need the same --key-file, and all or none HTTPS, with certificates that all trust",
  ]);
});

test("whoever has no key neither joins nor gossips", async () => {
  const [a] = await openCluster(2, { keys: ["a key that nobody guesses"] });
  const stranger = await openScores({ id: "stranger", peers: [new URL(a!.url).host] });
  await eventually(() => a!.mesh.peers.length === 1);
  const body = '{"eve":{"score":1,"timestamp":1}}';
  expect(await ask(a!, "POST /gossip", { body })).toMatchObject({ status: 403 });
  await ask(stranger, "POST /update?playerId=eve&score=1");
  expect(stranger.mesh.peers).toEqual([]);
  expect((await ask(a!, "GET /state")).text).toBe("{}\n");
});
