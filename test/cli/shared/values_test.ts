/** Tests parsing of host:port addresses. */
import { expect, test } from "vitest";

import { address } from "../../../cli/shared/values.ts";

test.each([
  ["localhost:8081", "localhost", 8081],
  ["[::1]:0", "::1", 0],
  [":8081", "", 8081],
])("parses %s into a host and port", (text, host, port) => {
  expect(address(text)).toEqual({ host, port });
});

test.each(["localhost", "localhost:", "localhost:65536", "localhost:x"])(
  "rejects the invalid address %s",
  (text) => {
    expect(() => address(text)).toThrow("Expected host:port.");
  },
);
