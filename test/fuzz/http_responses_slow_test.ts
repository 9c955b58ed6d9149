/**
 * Fuzzes the responses that a mesh node receives from an HTTP seed. Unlike the other targets, this
 * one needs real sockets. A crash surfaces as an unhandled error.
 */
import { EventEmitter, once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { Mesh } from "../../mesh/node/mesh.ts";
import { REFUSAL_HEADER } from "../../mesh/transport/http/admission.ts";
import { unpack } from "../../mesh/transport/http/body.ts";
import { tryUrlOf } from "../../mesh/transport/http/gossip_url.ts";
import { HttpTransport } from "../../mesh/transport/http/http_transport.ts";
import { gossipHeaders } from "../../mesh/transport/http/signature.ts";
import { runs, seedFor } from "../support/runs.ts";
import { traceFields } from "./fields.ts";
import { Mutator } from "./mutator.ts";

const STATUSES = [0, 100, 101, 204, 301, 403, 404, 503, 999];

test.each([true, false])("a node survives mutated responses (keys: %s)", async (hasKeys) => {
  const keys = hasKeys ? [new Uint8Array(32).fill(7)] : [];
  const mutator = new Mutator(seedFor(`HTTP responses:${hasKeys}`));
  const server = createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const seed = new HttpTransport({ self: "seed", address, keys, insecure: true });
  await seed.start({ message() {}, malformed() {}, lost() {} });
  onTestFinished(() => server.close().closeAllConnections());
  onTestFinished(() => seed.close());
  const hangups = new EventEmitter();
  server.on("request", (request) => {
    request.socket.once("close", () => hangups.emit(request.url!));
    replyTo(request, seed).then(
      (reply) => request.socket.end(mutateResponse(mutator, seed, reply)),
      () => request.destroy(),
    );
  });
  // A node backs off from a bad seed, so each input needs a new node.
  for (let i = 0; i < runs(25, 500); i++) {
    const id = `victim${i}`;
    const answered = once(hangups, `/${id}`);
    const transport = new HttpTransport({
      self: id,
      address: `127.0.0.1:1/${id}`,
      keys,
      insecure: true,
    });
    const victim = await Mesh.open({ id, transport, peers: [address] });
    await answered;
    expect(victim.status().seeds).toHaveLength(1);
    await victim.close();
  }
});

/** Returns the body of the seed's genuine response. */
async function replyTo(request: IncomingMessage, seed: HttpTransport): Promise<Uint8Array> {
  const headers = request.headers as Record<string, string>;
  const init = { method: "POST", headers, body: new Uint8Array(await buffer(request)) };
  const response = await seed.handle(new Request(seed.address, init), "127.0.0.1");
  return new Uint8Array(await response.arrayBuffer());
}

/** Mutates the body and the address before signing, and the status and headers afterward. */
function mutateResponse(mutator: Mutator, seed: HttpTransport, reply: Uint8Array): Uint8Array {
  const body =
    reply.length > 0 && mutator.chance(0.4) ? mutator.message(traceFields(reply, unpack)) : reply;
  // Only the path changes, so that no request leaves this machine.
  const address = seed.address + (mutator.chance(0.4) ? mutator.text("") : "");
  const headers = Object.entries({
    ...gossipHeaders(seed.keyring.all, tryUrlOf(address) ?? address, body),
    [REFUSAL_HEADER]: mutator.text("key"),
    "content-length": String(mutator.chance(0.1) ? mutator.integer(body.length) : body.length),
  }).map(([name, value]) => `${name}: ${value}${mutator.chance(0.1) ? mutator.text("") : ""}\r\n`);
  const status = mutator.chance(0.2) ? mutator.pick(STATUSES) : 200;
  const head = `HTTP/1.1 ${status} OK\r\nconnection: close\r\n${headers.join("")}\r\n`;
  return Buffer.concat([Buffer.from(head), body]);
}
