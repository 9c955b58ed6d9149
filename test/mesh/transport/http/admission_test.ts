/** Tests which gossip requests the HTTP transport accepts, and what the others cost. */
import { expect, onTestFinished, test } from "vitest";

import { Keyring } from "../../../../mesh/transport/datagrams/keyring.ts";
import { pack } from "../../../../mesh/transport/http/body.ts";
import {
  HttpTransport,
  type HttpTransportOptions,
} from "../../../../mesh/transport/http/http_transport.ts";
import { gossipHeaders } from "../../../../mesh/transport/http/signature.ts";

const KEY = new Uint8Array(32).fill(1);
const OTHER_KEY = new Uint8Array(32).fill(2);
const BODY = pack([Uint8Array.of(9)]);

async function open(options: Partial<HttpTransportOptions> = {}): Promise<HttpTransport> {
  const transport = new HttpTransport({ self: "a", address: "localhost:8081", ...options });
  onTestFinished(() => transport.close());
  await transport.start({ message() {}, malformed() {}, lost() {} });
  return transport;
}

/** Creates a request with a signature of `BODY`, then replaces the given headers and the body. */
function request(keys: Uint8Array[] = [], changed = {}, body = BODY): Request {
  const signed = gossipHeaders(new Keyring(keys).all, "http://127.0.0.1:9/gossip", BODY);
  return new Request("http://localhost/gossip", {
    method: "POST",
    headers: { ...signed, ...changed },
    body,
  });
}

test("without keys, accepts only requests that are signed with the user's key", async () => {
  const transport = await open();
  const headers = gossipHeaders((await open()).keyring.all, "http://127.0.0.1:9/gossip", BODY);
  expect(await transport.handle(request([], headers))).toMatchObject({ status: 200 });
  for (const stranger of [request(), request([KEY])])
    expect(await transport.handle(stranger, "127.0.0.1")).toMatchObject({ status: 403 });
});

test.each([
  [{}, 200],
  [{ origin: "https://evil.example" }, 403],
  [{ host: "evil.example:8081" }, 403],
  [{ "hearsay-address": `localhost:80/${"<".repeat(90)}` }, 400],
])("with insecure, answers the headers %j with %i", async (headers, status) => {
  const transport = await open({ insecure: true });
  expect(await transport.handle(request([], headers), "127.0.0.1")).toMatchObject({ status });
});

test("with insecure, accepts other machines under an allowed name", async () => {
  const transport = await open({ insecure: true, allowedHosts: ["app.example"] });
  for (const [host, status] of [
    ["app.example", 200],
    ["evil.example", 403],
  ])
    expect(await transport.handle(request([], { host }), "10.9.0.2")).toMatchObject({ status });
});

test("with keys, accepts a proxied request that is signed with any shared key", async () => {
  const transport = await open({ keys: [KEY] });
  const proxied = request([OTHER_KEY, KEY], { host: "app.example", via: "1.1 proxy" });
  expect(await transport.handle(proxied)).toMatchObject({ status: 200 });
});

test.each([
  ["no signature", request()],
  ["another key", request([OTHER_KEY])],
  ["a changed address", request([KEY], { "hearsay-address": "169.254.169.254:80" })],
])("refuses a request with %s without reading or sending a body", async (_, hostile) => {
  const transport = await open({ keys: [KEY] });
  const sources: string[] = [];
  transport.onRejected(({ address }) => sources.push(address));
  const response = await transport.handle(hostile, "10.9.0.2");
  expect([response.status, await response.text(), hostile.bodyUsed]).toEqual([403, "", false]);
  expect(sources).toEqual(["10.9.0.2"]);
});

test("refuses a captured signature on another body", async () => {
  const transport = await open({ keys: [KEY] });
  expect(await transport.handle(request([KEY], {}, pack([])))).toMatchObject({ status: 400 });
});

test("examines only the first datagrams of a body full of junk", async () => {
  const transport = await open({ insecure: true });
  expect(await transport.handle(request([], {}, new Uint8Array(2 ** 20)))).toMatchObject({
    status: 400,
  });
  await transport.handle(request([], {}, new Uint8Array(2000)));
  expect(transport.stats().rejectedDatagrams).toBe(32);
});
