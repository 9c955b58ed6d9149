/** Tests who can change scores by default, and what the others are told. */
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import { createServer, get, type IncomingMessage } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";

import { startChromium } from "../../../tools/chromium.ts";
import { hearsayInProcess } from "../../cli/in_process.ts";
import { eventually } from "../../support/eventually.ts";
import { freePorts } from "../../support/free_ports.ts";
import { openScores, send } from "../../support/scores_cluster.ts";

/**
 * Makes a node believe that other machines can reach it. The address is only advertised: the node
 * still listens on loopback, and has no peers to connect to.
 */
const PUBLIC = { advertise: "scores.test:8081" };

test.each([
  ["--bind", "0.0.0.0:0"],
  ["--bind", "[::]:0"],
  ["--advertise", PUBLIC.advertise],
])("refuses %s %s without a token or key", async (...flags) => {
  expect(await hearsayInProcess(["scores", ...flags])).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/without --token-file or --key-file.*--insecure/s),
  });
});

test.each([
  ["only a key", { keys: ["a long passphrase"] }, 403],
  ["a token", { token: "secret" }, 401],
  ["insecure", { insecure: true }, 200],
])("a public node with %s answers all anonymous writes alike", async (_, options, status) => {
  const [port] = await freePorts(1);
  await openScores({ ...PUBLIC, ...options, port: port! });
  const statusOf = async (method: string, path: string, body?: string): Promise<number> =>
    (await fetch(`http://127.0.0.1:${port}${path}`, { method, body: body ?? null })).status;
  expect([
    await statusOf("GET", "/update?playerId=a&score=1"),
    await statusOf("POST", "/update?playerId=a&score=1"),
    await statusOf("PUT", "/players/a", '{"score":2}'),
    await statusOf("DELETE", "/players/a"),
    await statusOf("POST", "/gossip", "{}"),
  ]).toEqual(Array(5).fill(status));
  expect(await statusOf("GET", "/state")).toBe(200);
});

test.each([
  [{ "user-agent": "curl/8.5.0", accept: "*/*" }, 200],
  [{ "user-agent": "Mozilla/5.0 (Windows NT 10.0) WindowsPowerShell/5.1" }, 200],
  [{ "user-agent": "Mozilla/5.0 (X11; Linux x86_64) Gecko/20100101 Firefox/140.0" }, 403],
  [{ "accept-language": "en-US" }, 403],
])("answers GET /update with the headers %j with %i", async (headers, status) => {
  const node = await openScores();
  const request = get(`${node.url}update?playerId=a&score=1`, { headers, agent: false });
  const [response] = (await once(request, "response")) as [IncomingMessage];
  expect(response.resume().statusCode).toBe(status);
});

test.for(["scores.test", "127.0.0.1"])("another site cannot change a score at %s", async (host) => {
  const node = await openScores({ allowedHosts: ["scores.test"] });
  const origin = `http://${host}:${new URL(node.url).port}`;
  const url = (id: string): string => `${origin}/update?playerId=${id}&score=1`;
  const html = `<!doctype html><meta name="referrer" content="no-referrer">
    <img src="${url("img")}"><script src="${url("script")}"></script>
    <iframe src="${url("iframe")}"></iframe>
    <link rel="stylesheet" href="${url("style")}"><link rel="prefetch" href="${url("prefetch")}">
    <iframe name="get"></iframe><iframe name="post"></iframe>
    <form target="get" action="${origin}/update">
      <input name="playerId" value="form"><input name="score" value="1"></form>
    <form target="post" method="post" action="${url("post")}"></form>
    <a href="${url("link")}">link</a>
    <script>
      for (const form of document.forms) form.submit();
      const headers = { "accept-language": "*", "user-agent": "curl/8.5.0" };
      fetch("${url("fetch")}", { mode: "no-cors", headers });
      navigator.sendBeacon("${url("beacon")}");
    </script>`;
  const site = createServer((request, response) => {
    if (request.url === "/redirect") response.writeHead(302, { location: url("redirect") }).end();
    else response.setHeader("content-type", "text/html").end(html);
  });
  await once(site.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void site.close());
  const siteUrl = `http://localhost:${(site.address() as AddressInfo).port}`;
  const browser = await startChromium(["--host-resolver-rules=MAP scores.test 127.0.0.1"]);
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  // A browser hides some responses from the page, so count the requests at the server.
  let requestCount = 0;
  const onRequest = (message: unknown): void => {
    if ((message as { request: IncomingMessage }).request.url!.startsWith("/update"))
      requestCount++;
  };
  subscribe("http.server.response.finish", onRequest);
  onTestFinished(() => void unsubscribe("http.server.response.finish", onRequest));

  await page.goto(siteUrl);
  await eventually(() => requestCount >= 9);
  await page.click("a");
  await eventually(() => requestCount >= 10);
  expect(await (await page.goto(`${siteUrl}/redirect`))!.text()).toContain("use POST");
  expect(await send(node, "GET /state")).toMatchObject({ text: expect.stringMatching(/^{}/) });

  await page.goto(origin);
  await page.evaluate(`fetch("${url("own")}")`);
  expect(await send(node, "GET /players/own")).toMatchObject({ status: 200 });
});

test.each([
  ["José", 400, "--data-urlencode"],
  ["Ann Lee", 400, "percent-encode"],
  ["x".repeat(20_000), 431, "too large"],
])("explains why it cannot parse raw query %#", async (name, status, advice) => {
  const socket = connect(Number(new URL((await openScores()).url).port), "127.0.0.1");
  socket.write(`GET /update?playerId=${name}&score=1 HTTP/1.1\r\nHost: localhost\r\n\r\n`);
  const [head, body] = (await text(socket)).split("\r\n\r\n");
  expect(head).toContain(`HTTP/1.1 ${status} `);
  expect(JSON.parse(body!)).toEqual({ error: expect.stringContaining(advice) });
});
