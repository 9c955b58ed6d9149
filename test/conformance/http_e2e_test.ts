/** Runs the conformance suite over HTTP, with all robots mounted on one server. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { HttpTransport } from "../../mesh/transport/http/http_transport.ts";
import { exchangeAddresses, UNREAD_DATAGRAMS_MAX } from "./harness.ts";
import { transportConformance } from "./transport_conformance.ts";

transportConformance("HTTP", async () => {
  const opened: HttpTransport[] = [];
  const server = createServer((request, response) => {
    const latest = opened.findLast(({ self }) => request.url === `/${self}`)!;
    latest.listener(request, response);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  return {
    async transport(self) {
      const transport = new HttpTransport({ self, address: `127.0.0.1:${port}/${self}` });
      exchangeAddresses(transport, opened);
      return transport;
    },
    lossless: false,
    unreadMessagesMax: UNREAD_DATAGRAMS_MAX,
    async dispose() {
      await Promise.all(opened.map((transport) => transport.close()));
      server.close();
    },
  };
});
