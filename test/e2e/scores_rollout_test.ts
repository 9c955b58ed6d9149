/** Tests that a scores node that a load balancer has replaced stops without failing a request. */
import { once } from "node:events";
import { Agent, type IncomingMessage, request } from "node:http";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";

import { eventually } from "../support/eventually.ts";
import { freePorts } from "../support/free_ports.ts";
import { LONG } from "../support/runs.ts";
import { startScores } from "../support/scores_nodes.ts";

const read = async (port: number, path: string): Promise<string> =>
  (await fetch(`http://127.0.0.1:${port}${path}`)).text();

test("after SIGTERM, serves every open connection once more, and hands the writes over", async () => {
  const [oldPort = 0, newPort = 0] = await freePorts(2);
  const old = await startScores([
    "--bind",
    `127.0.0.1:${oldPort}`,
    "--peers",
    `127.0.0.1:${newPort}`,
  ]);
  await startScores(["--bind", `127.0.0.1:${newPort}`, "--peers", `127.0.0.1:${oldPort}`]);
  await eventually(async () => (await read(oldPort, "/health")).includes("alive"));

  expect(old.stderr()).not.toContain("cannot send to a peer");

  // Like a Kubernetes service, this sends only new connections to the current port.
  let port = oldPort;
  const openClient = (): Agent => {
    const agent = new Agent({ keepAlive: true });
    agent.createConnection = () => connect(port, "127.0.0.1");
    onTestFinished(() => agent.destroy());
    return agent;
  };
  const players: string[] = [];
  const write = async (agent: Agent): Promise<unknown[]> => {
    const player = `p${players.length}`;
    players.push(player);
    const sent = request({ agent, method: "POST", path: `/update?playerId=${player}&score=1` });
    const [response] = (await once(sent.end(), "response")) as [IncomingMessage];
    const { remotePort } = response.socket;
    await text(response);
    return [remotePort, response.statusCode, response.headers.connection];
  };
  const clients = [openClient(), openClient()];
  // A client that never sends anything must not keep the node from stopping.
  const silent = connect(oldPort, "127.0.0.1").on("error", () => {});
  onTestFinished(() => void silent.destroy());
  const events = await fetch(`http://127.0.0.1:${oldPort}/events`);
  for (const client of clients) expect(await write(client)).toEqual([oldPort, 200, "keep-alive"]);

  port = newPort;
  old.process.kill("SIGTERM");
  // This rejects if the stream is cut off instead of ended.
  await events.text();
  expect(await read(oldPort, "/health")).toContain("leaving");
  expect(await read(oldPort, "/events")).toBe("");
  for (const client of clients) expect(await write(client)).toEqual([oldPort, 200, "close"]);
  for (const client of clients) expect(await write(client)).toEqual([newPort, 200, "keep-alive"]);
  expect(await old.finished).toMatchObject({ code: 0 });
  expect(Object.keys(JSON.parse(await read(newPort, "/state"))).sort()).toEqual(players);
});

test("warns about a peer that stops without leaving", LONG, async () => {
  const [first = "", second = ""] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const survivor = await startScores(["--bind", first]);
  const victim = await startScores(["--bind", second, "--peers", first]);
  await eventually(async () =>
    (await (await fetch(`http://${first}/health`)).text()).includes("alive"),
  );
  victim.process.kill("SIGKILL");
  await eventually(() => survivor.stderr().includes("cannot send"));
  expect(survivor.stderr()).toContain(`cannot send to a peer: POST http://${second}/`);
});
