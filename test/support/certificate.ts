/**
 * Generates a self-signed certificate, by default for 127.0.0.1.
 *
 * @module
 */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import type { TestContext } from "vitest";
import { tempDirectory } from "./hearsay.ts";

/**
 * Creates a certificate and key and returns their paths. Skips the test if openssl is missing or
 * too old.
 */
export function createSelfSignedCertificate(
  context: TestContext,
  name = "IP:127.0.0.1",
): {
  readonly cert: string;
  readonly key: string;
} {
  const directory = tempDirectory();
  const cert = join(directory, "cert.pem");
  const key = join(directory, "key.pem");
  const subject = ["-subj", "/CN=localhost", "-addext", `subjectAltName=${name}`];
  const pair = ["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "1"];
  try {
    const files = ["-keyout", key, "-out", cert];
    execFileSync("openssl", [...pair, ...subject, ...files], { stdio: "ignore" });
    return { cert, key };
  } catch {
    return context.skip("needs openssl with -addext to make a certificate");
  }
}
