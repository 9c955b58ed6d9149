/** Tests the Host header check against DNS rebinding. */
import { expect, test } from "vitest";

import { HostCheck } from "../../../lib/platform/host_check.ts";

const ALLOWED = ["App.example:443", ".corp.example"];

test.each([
  "localhost:80",
  "a.localhost",
  "10.0.0.1:80",
  "[::1]:80",
  "APP.example.:8080",
  "corp.example",
  "a.corp.example",
  undefined,
])("allows %s", (host) => {
  expect(new HostCheck("127.0.0.1", ALLOWED).allows(host)).toBe(true);
});

test.each([
  "",
  "evil.example",
  "localhost.evil.example",
  "127.0.0.1.evil.example",
  "a.app.example",
  "evilcorp.example",
  "evil.example@localhost",
  "a.svc.evil.example",
])("refuses %j", (host) => {
  expect(new HostCheck("0.0.0.0", ALLOWED).allows(host)).toBe(false);
});

test.each([
  "scores:8081",
  "scores.games.svc",
  "scores.games.svc.cluster.local",
  "host.docker.internal",
])("allows the private name %s except on loopback", (host) => {
  expect(new HostCheck("0.0.0.0").allows(host)).toBe(true);
  expect(new HostCheck("localhost").allows(host)).toBe(false);
});
