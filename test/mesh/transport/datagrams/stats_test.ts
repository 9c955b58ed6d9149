/** Tests the traffic counters of a datagram transport. */
import { expect, test } from "vitest";
import { openUdpTransport } from "../../../../mesh/transport/udp/udp_transport.ts";
import { simulateMesh } from "../../../support/simulated_mesh.ts";

test("stats() counts bytes, retransmissions and rejected datagrams", () =>
  simulateMesh(async (sim) => {
    const open = async (self: string) => {
      const host = sim.host(self);
      const { platform } = host.spawn();
      const transport = await openUdpTransport({
        self,
        host: host.ip,
        port: 1,
        insecure: true,
        platform,
      });
      await transport.start({ message() {}, malformed() {}, lost() {} });
      return transport;
    };
    const a = await open("a");
    const b = await open("b");
    a.connect(b.address);
    await sim.sleep(100);
    let droppedBytes = 0;
    const stopDropping = sim.drop(({ bytes }) => {
      droppedBytes = bytes.length;
      stopDropping();
      return true;
    });
    await a.send(b.self, Uint8Array.of(1));
    sim.host("a").networkInterface.receiverAt(1)!(Buffer.alloc(3), "192.0.2.1", 1);
    await sim.sleep(1000);
    expect(a.stats()).toEqual({
      sentBytes: b.stats().receivedBytes + droppedBytes,
      receivedBytes: b.stats().sentBytes + 3,
      retransmissions: 1,
      rejectedDatagrams: 1,
    });
  }));
