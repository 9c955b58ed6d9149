import { describe, expect, it } from "vitest";

import { UserError } from "../../lib/platform/user_error.ts";
import { parseRedisUrl, redactRedisUrl, toClusterUrl } from "../../redis/url.ts";

describe("parseRedisUrl", () => {
  it.each([
    ["redis://h", { host: "h", port: 6379, db: 0, tls: false }],
    ["rediss://h:1/2", { host: "h", port: 1, db: 2, tls: true }],
    ["redis://[::1]:7000/", { host: "::1", port: 7000, db: 0, tls: false }],
    [
      "redis://u:p%40@h",
      { host: "h", username: "u", password: "p@", port: 6379, db: 0, tls: false },
    ],
    ["redis://:100%@h", { host: "h", password: "100%", port: 6379, db: 0, tls: false }],
    // URL formats used by hosting providers, and URLs pasted with stray quotes or whitespace.
    ["redis://:p@s/w?r#1@h:7/", { host: "h", password: "p@s/w?r#1", port: 7, db: 0, tls: false }],
    ["redis://h?family=0&commandTimeout=0", { host: "h", port: 6379, db: 0, tls: false }],
    ["rediss://h/1/?ssl_cert_reqs=none", { host: "h", port: 6379, db: 1, tls: true }],
    ["redis://h?tls=true", { host: "h", port: 6379, db: 0, tls: true }],
    ["redis://h?tls", { host: "h", port: 6379, db: 0, tls: true }],
    ["redis://h?tls=0&ssl=true", { host: "h", port: 6379, db: 0, tls: true }],
    ["redis://h?sslmode=disable", { host: "h", port: 6379, db: 0, tls: false }],
    ["redis+tls://h", { host: "h", port: 6379, db: 0, tls: true }],
    [' "redis://h?db=3" \n', { host: "h", port: 6379, db: 3, tls: false }],
  ])("parses %s", (url, { host, port, db, tls, ...credentials }) => {
    const topology = { kind: "standalone" };
    expect(parseRedisUrl(url)).toEqual({
      endpoints: [{ host, port }],
      topology,
      db,
      tls,
      credentials,
    });
  });

  it("parses the seed nodes of a cluster", () => {
    expect(parseRedisUrl("redis://:x,y@a,[::1]:7000?cluster")).toMatchObject({
      endpoints: [
        { host: "a", port: 6379 },
        { host: "::1", port: 7000 },
      ],
      topology: { kind: "cluster" },
      credentials: { password: "x,y" },
    });
  });

  it.each([
    ["", { password: "p" }],
    ["&sentinelUsername=s&sentinelPassword=q", { username: "s", password: "q" }],
  ])("derives the Sentinel credentials from ?sentinel=main%s", (query, credentials) => {
    const { endpoints, topology } = parseRedisUrl(`redis://u:p@a,b:1?sentinel=main${query}`);
    expect(endpoints.map(({ port }) => port)).toEqual([26_379, 1]);
    expect(topology).toEqual({ kind: "sentinel", name: "main", credentials });
  });

  it.each([
    "redis://",
    "redis://h/x",
    "redis://h?db=x",
    "redis+sentinel://h",
    "redis://h:99999",
    "/tmp/sock",
    "redis://a,b",
    "redis://:pw@a,redis://:pw@b?cluster",
    "redis://a:1?sentinel=m&sentinelPassword=top@secret",
    "redis://a,?cluster",
    "redis://a/1?cluster",
    "redis://a?sentinel",
    "redis://a?cluster&sentinel=main",
  ])("rejects %s", (url) => {
    expect(() => parseRedisUrl(url)).toThrow(UserError);
  });
});

describe("redactRedisUrl", () => {
  it.each([
    ["redis://user:hunter2@h:1/2", "redis://h:1/2"],
    ["rediss://:hunter2@[::1]?password=hunter2", "rediss://[::1]"],
    ["redis://:hun@ter2/hunter2#hunter2@h?tls=1", "rediss://h"],
    ["user:hunter2@h", "redis://(unreadable)"],
    ["redis://:hunter2@a,b:1?cluster=true", "redis://a,b:1?cluster"],
    ["redis://a/2?sentinelPassword=hunter2&sentinel=main", "redis://a/2?sentinel=main"],
    ["redis://user:hunter2", "redis://(unreadable)"],
    ["redis://h?password=top@hunter2", "redis://(unreadable)"],
    ["hunter2", "redis://(unreadable)"],
  ])("redacts %s to %s", (url, redacted) => {
    expect(redactRedisUrl(url)).toBe(redacted);
  });
});

describe("toClusterUrl", () => {
  it.each([
    ["'redis://:a?b@h' ", "redis://:a?b@h?cluster"],
    ["redis://h?tls=1", "redis://h?tls=1&cluster"],
    ["redis://h?cluster", "redis://h?cluster"],
  ])("converts %s to %s", (url, explicit) => {
    expect(toClusterUrl(url, [])).toBe(explicit);
  });

  it.each(["rediss://:p@a", "rediss://:p@a?cluster"])("adds undisplayed seeds to %s", (given) => {
    const nodes = ["a", "b", "::1"].map((host) => ({ host, port: 6379 }));
    const url = toClusterUrl(given, [...nodes, ...nodes]);
    expect(parseRedisUrl(url).endpoints).toEqual(nodes);
    expect(redactRedisUrl(url)).toBe("rediss://a?cluster");
  });
});
