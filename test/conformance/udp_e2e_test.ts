/** Runs the transport conformance suite against the UDP transport. */
import type { DatagramTransport } from "../../mesh/transport/datagrams/datagram_transport.ts";
import { openUdpTransport } from "../../mesh/transport/udp/udp_transport.ts";
import { exchangeAddresses, UNREAD_DATAGRAMS_MAX } from "./harness.ts";
import { transportConformance } from "./transport_conformance.ts";

transportConformance("UDP", async () => {
  const opened: DatagramTransport[] = [];
  return {
    async transport(self) {
      const transport = await openUdpTransport({ self, generation: String(opened.length) });
      exchangeAddresses(transport, opened);
      return transport;
    },
    lossless: false,
    unreadMessagesMax: UNREAD_DATAGRAMS_MAX,
    async dispose() {
      await Promise.all(opened.map((transport) => transport.close()));
    },
  };
});
