/** Tests which address a node advertises on a machine that has link-local addresses. */
import { syncBuiltinESMExports } from "node:module";
import { isIP } from "node:net";
import os, { type NetworkInterfaceInfo } from "node:os";
import { expect, onTestFinished, test, vi } from "vitest";

import { NODE_PLATFORM } from "../../../lib/platform/platform.ts";
import {
  openUdpTransport,
  type UdpTransportOptions,
} from "../../../mesh/transport/udp/udp_transport.ts";

const LINK_LOCAL = "169.254.172.2";
const HAS_IPV6 = Object.values(os.networkInterfaces())
  .flat()
  .some((each) => each?.address === "::1");

/** Makes `addresses` the external addresses of this machine until the test finishes. */
function setAddresses(addresses: readonly string[]): void {
  const eth0 = addresses.map((address) => ({
    address,
    family: `IPv${isIP(address)}`,
    internal: false,
    ...(address.startsWith("fe80:") && { scopeid: 2 }),
  })) as NetworkInterfaceInfo[];
  const spy = vi.spyOn(os, "networkInterfaces").mockReturnValue({ eth0 });
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
}

/** Opens a transport, and returns a function that reads the host that it advertises. */
async function open(options: Partial<UdpTransportOptions>): Promise<() => string> {
  const transport = await openUdpTransport({ self: "a", insecure: true, ...options });
  onTestFinished(() => transport.close());
  return () => transport.address.replaceAll(/^\[|\]?:\d+$/g, "");
}

test.for([
  { host: "0.0.0.0", own: [LINK_LOCAL, "10.0.0.1"], expected: "10.0.0.1" },
  { host: "0.0.0.0", own: [LINK_LOCAL, "2001:db8::1"], expected: LINK_LOCAL },
  { host: "::", own: [LINK_LOCAL, "fe80::1", "10.0.0.1"], expected: "10.0.0.1" },
  { host: "::", own: ["fe80::1", "10.0.0.1", "2001:db8::1"], expected: "2001:db8::1" },
  { host: "::", own: ["fe80::1", LINK_LOCAL], expected: LINK_LOCAL },
])("bound to $host with $own, advertises $expected", async ({ host, own, expected }, { skip }) => {
  skip(host === "::" && !HAS_IPV6, "requires IPv6");
  setAddresses(own);
  expect((await open({ host }))()).toBe(expected);
});

test("moves from a link-local address to a better one, and keeps that during an outage", async () => {
  setAddresses([LINK_LOCAL]);
  const advertised = await open({ host: "0.0.0.0" });
  const steps = [[], [LINK_LOCAL, "10.0.0.1"], [LINK_LOCAL], [], [LINK_LOCAL, "10.0.0.2"]];
  const hosts = steps.map((addresses) => {
    setAddresses(addresses);
    return advertised();
  });
  expect(hosts).toEqual([LINK_LOCAL, "10.0.0.1", "10.0.0.1", "10.0.0.1", "10.0.0.2"]);
});

test.for([
  { host: "0.0.0.0", records: [LINK_LOCAL, "10.0.0.9", "10.0.0.1"], expected: "10.0.0.1" },
  { host: "0.0.0.0", records: [LINK_LOCAL, "203.0.113.1"], expected: "203.0.113.1" },
  { host: "0.0.0.0", records: ["169.254.0.9", LINK_LOCAL], expected: LINK_LOCAL },
  { host: "0.0.0.0", records: [LINK_LOCAL, "127.0.1.1"], expected: LINK_LOCAL },
  { host: "::", records: ["fe80::1", "febf::1", "10.0.0.1"], expected: "10.0.0.1" },
])(
  "bound to $host with an `advertise` name for $records, advertises $expected",
  async ({ host, records, expected }, { skip }) => {
    skip(host === "::" && !HAS_IPV6, "requires IPv6");
    setAddresses([LINK_LOCAL, "fe80::1", "10.0.0.1"]);
    const platform = { ...NODE_PLATFORM, lookup: async () => records };
    expect((await open({ host, advertise: "node.test", platform }))()).toBe(expected);
  },
);
