/** Tests that the commands that serve HTTP refuse foreign Host headers. */
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { expect, test } from "vitest";

import { eventually } from "../../support/eventually.ts";
import { startHearsay, tempDirectory } from "../../support/hearsay.ts";
import { openStore } from "../../../workbench/maelstrom/store.ts";

test.each(["serve --port 0 --store DIR", "watch --port 0 DIR", "scores --bind 127.0.0.1:0"])(
  "hearsay %s accepts only the names in HEARSAY_ALLOWED_HOSTS",
  async (line) => {
    const store = tempDirectory();
    await openStore(store, { workload: "echo", seed: "1" }, new Date());
    const args = line.split(" ").map((word) => (word === "DIR" ? store : word));
    const server = startHearsay(args, { env: { HEARSAY_ALLOWED_HOSTS: "a.example,b.example" } });
    await eventually(() => server.stdout().includes("\n"));
    const [url] = /http:\S+/.exec(server.stdout())!;
    const responseFor = async (host: string): Promise<string> => {
      const request = get(`${url}metrics`, { headers: { host } });
      const [response] = (await once(request, "response")) as [IncomingMessage];
      return `${response.statusCode} ${await text(response)}`;
    };
    expect(await responseFor("b.example")).toMatch(/^200/);
    expect(await responseFor("evil.example")).toMatch(/^403 .*--allowed-hosts/);
  },
);
