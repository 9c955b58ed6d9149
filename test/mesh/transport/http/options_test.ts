/** Tests that neither the HTTP transport nor its mesh ignores an option. */
import { expect, onTestFinished, test } from "vitest";

import { Mesh } from "../../../../mesh/mod.ts";
import { HttpTransport } from "../../../../mesh/transport/http/http_transport.ts";

const REQUIRED = { self: "a", address: "127.0.0.1:9" };

test.for<[object, string]>([
  [{ key: "a long passphrase" }, 'got "key"'],
  [{ peers: ["b:80"] }, 'got "peers"'],
  [{ bind: 80 }, 'got "bind"'],
  [{ keys: "" }, "keys must be an array"],
  [{ keys: [undefined] }, "got undefined at index 0"],
  [{ insecure: "false" }, "insecure must be a boolean"],
  [{ allowedHosts: "*.example.com" }, "allowedHosts must be an array"],
  [{ retry: { retries: 1 } }, 'got "retries"'],
  [{ self: undefined }, "self must be a string"],
  [{ address: undefined }, "address must be a string"],
])("the transport rejects %o", ([options, message]) => {
  expect(() => new HttpTransport({ ...REQUIRED, ...options })).toThrow(message);
});

test.for<[object, string]>([
  [{ keys: ["a long passphrase"] }, "cannot combine keys"],
  [{ cluster: "shop" }, "cannot combine cluster"],
  [{ advertise: "10.0.0.1" }, "cannot combine advertise"],
  [{ peers: ["workers"] }, 'cannot find "workers" over HTTP'],
])("a mesh over HTTP rejects %o", async ([options, message]) => {
  const transport = new HttpTransport(REQUIRED);
  onTestFinished(() => transport.close());
  await expect(Mesh.open({ transport, ...options })).rejects.toThrow(message);
});
