/** Tests cluster formation: HTTPS, cluster keys, name conflicts and configuration mismatches. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { connect as connectTls } from "node:tls";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";

import type { ScoresOptions } from "../../../apps/scores/server.ts";
import { FaultyTransport } from "../../../lib/faults/faulty_transport.ts";
import { UserError } from "../../../lib/platform/user_error.ts";
import type { Transport } from "../../../lib/transport/transport.ts";
import { createSelfSignedCertificate } from "../../support/certificate.ts";
import { eventually } from "../../support/eventually.ts";
import { freePorts } from "../../support/free_ports.ts";
import { startHearsay, tempDirectory } from "../../support/hearsay.ts";
import { missingNamespaceSupport, NetworkNamespace } from "../../support/network_namespaces.ts";
import { LONG } from "../../support/runs.ts";
import { send, nextMillisecond, openCluster, openScores } from "../../support/scores_cluster.ts";

test("replicates over HTTPS with a shared self-signed certificate", async (context) => {
  const files = createSelfSignedCertificate(context);
  const tls = { cert: readFileSync(files.cert, "utf8"), key: readFileSync(files.key, "utf8") };
  const [a, b] = await openCluster(2, { tls, keys: ["a hard-to-guess cluster key"] });
  expect(a!.url).toMatch(/^https:/);
  await eventually(() => a!.mesh.peers.length === 1);
  a!.mesh.set("eve", [1, 2]);
  await eventually(() => b!.mesh.get("eve") !== undefined);
});

test(
  "closes without waiting for a client's unfinished TLS handshake",
  { timeout: 60_000 },
  async (context) => {
    const files = createSelfSignedCertificate(context);
    const tls = { cert: readFileSync(files.cert, "utf8"), key: readFileSync(files.key, "utf8") };
    const node = await openScores({ tls });
    const address = { host: "127.0.0.1", port: Number(new URL(node.url).port) };
    const silent = connect(address).resume();
    await once(silent, "connect");
    // Connections are accepted in order, so this handshake proves that the first was accepted.
    const second = connectTls({ ...address, ca: tls.cert });
    await once(second, "secureConnect");
    second.destroy();
    await Promise.all([node.close(), once(silent, "close")]);
    expect(silent.destroyed).toBe(true);
  },
);

test("fails to start if the TLS certificate is invalid", async () => {
  const tls = { cert: "none", key: "none" };
  await expect(openScores({ tls })).rejects.toThrow(/^cannot serve HTTPS: .* matching PEM pair/);
});

test("warns once when a peer uses a different merge rule", async () => {
  const lines: string[][] = [[], []];
  const first = await openScores({ id: "a", warn: (line) => lines[0]!.push(line) });
  const peers = [new URL(first.url).host];
  await openScores({ id: "b", merge: "max", peers, warn: (line) => lines[1]!.push(line) });
  await eventually(() => lines.flat().length === 2);
  expect(lines).toEqual([
    ["cannot share scores with b: it uses --merge max, but this node uses last"],
    ["cannot share scores with a: it uses --merge last, but this node uses max"],
  ]);
});

test.each(["memory", "a directory"])(
  "resolves a name conflict by renaming the newer node without losing writes (storage: %s)",
  async (storage) => {
    const [port] = await freePorts(1);
    let faults!: FaultyTransport;
    const plan = { rules: [{ kind: "loss", rate: 1 }] } as const;
    const through = (inner: Transport): Transport =>
      (faults = new FaultyTransport({ inner, plan, seed: "" }));
    const first = await openScores({ id: "a", peers: [`127.0.0.1:${port}`], through });
    await nextMillisecond();
    const lines: string[] = [];
    const storageOptions = storage === "memory" ? {} : { dir: tempDirectory() };
    const later = await openScores({
      id: "a",
      port: port!,
      warn: (l) => lines.push(l),
      ...storageOptions,
    });
    expect((await send(later, "POST /update?playerId=eve&score=1")).status).toBe(200);
    // Stop dropping messages so that the nodes discover each other.
    faults.setPlan({ rules: [] });
    await eventually(async () => (await send(first, "GET /state")).text.includes("eve"));
    const { id } = later.mesh;
    expect(id).toMatch(/^a-[0-9a-f]{4}$/);
    expect(lines).toEqual([`node name a is already in use; continuing as ${id}`]);
    expect(first.mesh.id).toBe("a");
  },
);

test("warns when the data directory was written with a different merge rule", async () => {
  const dir = tempDirectory();
  const first = await openScores({ dir, warn: () => {} });
  await send(first, "POST /update?playerId=eve&score=1");
  await first.close();
  const lines: string[] = [];
  await openScores({ dir, merge: "max", warn: (line) => lines.push(line) });
  expect(lines).toEqual(["scores stored with --merge last are not visible with --merge max"]);
});

test("with only a token, replicates between its holders and refuses other mesh and JSON peers", async () => {
  const [a, b] = await openCluster(2, { token: "secret" });
  const guest = await openScores({ id: "guest", peers: [`${a!.url}leaderboard`] });
  await send(guest, "POST /update?playerId=eve&score=1");
  await send(b!, "POST /update?playerId=bob&score=1", {
    headers: { authorization: "Bearer secret" },
  });
  await eventually(() => a!.mesh.get("bob") !== undefined);
  await eventually(async () => /encrypt/.test((await send(guest, "GET /health")).text));
  const body = '{"eve":{"score":1,"timestamp":1}}';
  expect(await send(a!, "POST /gossip", { body })).toMatchObject({ status: 401 });
  expect(a!.mesh.peers.map(({ id }) => id)).toEqual(["node2"]);
  expect(a!.mesh.get("eve")).toBeUndefined();
});

test("reports a loopback address with a remote seed as a usage error", async () => {
  await expect(openScores({ peers: ["203.0.113.9:8081"] })).rejects.toThrow(UserError);
});

test("requires the cluster key to join or gossip", async () => {
  const [a] = await openCluster(2, { keys: ["a hard-to-guess cluster key"] });
  const outsider = await openScores({ id: "outsider", peers: [new URL(a!.url).host] });
  await eventually(() => a!.mesh.peers.length === 1);
  const body = '{"eve":{"score":1,"timestamp":1}}';
  expect(await send(a!, "POST /gossip", { body })).toMatchObject({ status: 403 });
  await send(outsider, "POST /update?playerId=eve&score=1");
  expect(outsider.mesh.peers).toEqual([]);
  expect((await send(a!, "GET /state")).text).toBe("{}\n");
});

test.each<[string, Partial<ScoresOptions>]>([
  ["the encryption keys differ", { token: "the token after rotation" }],
  ["only one side has an encryption key", { insecure: true }],
  ["the cluster names differ", { token: "the token before rotation", cluster: "other" }],
])("a replica is not healthy, and says why, if %s", async (cause, options) => {
  const old = await openScores({ token: "the token before rotation" });
  const [port] = await freePorts(1);
  // A service name resolves to every replica, including the new one.
  const peers = [new URL(old.url).host, `127.0.0.1:${port}`];
  const replica = await openScores({ id: "new", port: port!, peers, ...options });
  await eventually(() => replica.mesh.status().joinError !== undefined);
  const { status, text } = await send(replica, "GET /health");
  expect([status, JSON.parse(text)]).toMatchObject([
    503,
    { status: "refused", error: expect.stringContaining(cause) },
  ]);
});

test("a replica that does not trust its seed's certificate is not healthy", async (context) => {
  const [before, after] = [1, 2].map(() => {
    const files = createSelfSignedCertificate(context);
    return { cert: readFileSync(files.cert, "utf8"), key: readFileSync(files.key, "utf8") };
  });
  const old = await openScores({ tls: before! });
  const replica = await openScores({ id: "new", tls: after!, peers: [new URL(old.url).host] });
  await eventually(() => replica.mesh.status().joinError !== undefined);
  const response = await replica.handle(new Request(new URL("health", replica.url)));
  expect(await response.json()).toMatchObject({ status: "refused" });
});

test("a replica without HTTPS is not healthy if its seed requires it", async (context) => {
  const files = createSelfSignedCertificate(context);
  const tls = { cert: readFileSync(files.cert, "utf8"), key: readFileSync(files.key, "utf8") };
  const old = await openScores({ tls });
  const replica = await openScores({ id: "new", peers: [new URL(old.url).host] });
  await eventually(() => replica.mesh.status().joinError !== undefined);
  const { status, text } = await send(replica, "GET /health");
  expect([status, text]).toEqual([503, expect.stringContaining("the peer requires HTTPS")]);
});

test.each([401, 403])("a replica is not healthy if its seed's proxy answers %i", async (code) => {
  const proxy = createServer((_, response) => void response.writeHead(code).end());
  onTestFinished(() => void proxy.close());
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const peers = [`127.0.0.1:${(proxy.address() as AddressInfo).port}`];
  const replica = await openScores({ peers });
  await eventually(() => replica.mesh.status().joinError !== undefined);
  const { status, text } = await send(replica, "GET /health");
  expect([status, text]).toEqual([503, expect.stringContaining(`status ${code}`)]);
});

test("the last replica without a directory warns that its scores are lost", async () => {
  const lines: string[] = [];
  const node = await openScores({ warn: (line) => void lines.push(line) });
  await send(node, "POST /update?playerId=ann&score=1");
  await node.close();
  expect(lines).toEqual(["no peer took the scores, and without --data-dir this node keeps none"]);
});

/** Returns the response of the node in a namespace, or nothing if it is not listening yet. */
async function fetchIn({ name }: NetworkNamespace, path: string): Promise<string> {
  const script = `fetch("http://127.0.0.1:8081${path}").then((r) => r.text()).then(console.log, () => {})`;
  const args = ["netns", "exec", name, process.execPath, "-e", script];
  return (await promisify(execFile)("ip", args)).stdout;
}

test(
  "a node that starts before its machine has an address becomes ready only afterward",
  { ...LONG, timeout: 150_000 },
  async ({ skip }) => {
    const missing = missingNamespaceSupport();
    skip(missing !== undefined, missing);
    const seed = new NetworkNamespace();
    const late = new NetworkNamespace();
    const wait = { timeout: 60_000, interval: 500 };
    const command = ["scores", "--bind", "0.0.0.0:8081", "--insecure"];
    startHearsay(command, { launcher: seed.launcher });
    startHearsay([...command, "--peers", "10.0.0.1:8081"], { launcher: late.launcher });
    await expect.poll(() => fetchIn(seed, "/health"), wait).toContain('"status":"ok"');
    await expect.poll(() => fetchIn(late, "/health"), wait).toContain('"state":"failed"');
    expect(await fetchIn(late, "/health")).toContain('"status":"joining"');
    seed.link(late);
    await expect.poll(() => fetchIn(late, "/health"), wait).toContain('"status":"ok"');
    await expect.poll(() => fetchIn(seed, "/health"), wait).toContain("http://10.0.0.2:8081/");
  },
);
