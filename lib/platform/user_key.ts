/**
 * The random key that a user's nodes share if they are given none, like Erlang's cookie. It keeps
 * the machine's other users out of a mesh on loopback.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import { existsSync, linkSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, isAbsolute, join } from "node:path";
import { hasErrorCode } from "./file_system.ts";
import { makeDirectories } from "./make_directories.ts";

export type UserKey =
  | { readonly kind: "stored"; readonly secret: string; readonly path: string }
  /** No file can be stored or read, so only the nodes of this process have the key. */
  | { readonly kind: "private"; readonly secret: string; readonly problem: string }
  /** The file exists, but does not keep anyone out. */
  | { readonly kind: "unsafe"; readonly path: string; readonly problem: string };

/** 256 bits, the key size of the cipher. */
const ENTROPY_BYTES = 32;

const SECRET_PATTERN = /^[\da-f]{64}$/;

let privateSecret: string | undefined;

/** Returns a random key in hexadecimal, which needs no quoting in a shell or a URL. */
export function generateSecret(): string {
  return randomBytes(ENTROPY_BYTES).toString("hex");
}

/** Reads the key in the user's configuration directory, and creates it if it is missing. */
export function loadUserKey(): UserKey {
  try {
    const directory = userKeyDirectory();
    // A relative path would put the key into the project, from where it might be published.
    if (!isAbsolute(directory)) throw new Error("the user has no home directory");
    const path = join(directory, "mesh.key");
    if (!existsSync(path)) createKeyFile(path);
    return readKeyFile(path);
  } catch (error) {
    privateSecret ??= generateSecret();
    return { kind: "private", secret: privateSecret, problem: (error as Error).message };
  }
}

/** Returns the directory of the key file, which need not exist. */
export function userKeyDirectory(): string {
  return join(configDirectory(), "hearsay");
}

function configDirectory(): string {
  const { XDG_CONFIG_HOME = "", APPDATA = "" } = process.env;
  if (isAbsolute(XDG_CONFIG_HOME)) return XDG_CONFIG_HOME;
  if (process.platform === "win32" && isAbsolute(APPDATA)) return APPDATA;
  return join(homedir(), process.platform === "darwin" ? "Library/Application Support" : ".config");
}

/** Links a complete file into place, so that processes that start together all read the first key. */
function createKeyFile(path: string): void {
  makeDirectories(dirname(path), 0o700);
  const temporary = `${path}.${randomBytes(8).toString("hex")}.tmp`;
  try {
    writeFileSync(temporary, `${generateSecret()}\n`, { flag: "wx", mode: 0o600, flush: true });
    linkSync(temporary, path);
  } catch (error) {
    if (!hasErrorCode(error, "EEXIST")) throw error;
  } finally {
    rmSync(temporary, { force: true });
  }
}

function readKeyFile(path: string): UserKey {
  const stats = statSync(path);
  // Windows has no permission bits. A file inherits the access rights of the user's profile.
  if (process.platform !== "win32") {
    // This is normal under sudo, which may keep the variables of the calling user.
    if (stats.uid !== process.geteuid!()) throw new Error(`${path} belongs to another user`);
    if (stats.mode & 0o077) return { kind: "unsafe", path, problem: "other users can access it" };
  }
  const secret = stats.isFile() ? readFileSync(path, "utf8").trim() : "";
  if (SECRET_PATTERN.test(secret)) return { kind: "stored", secret, path };
  return { kind: "unsafe", path, problem: "it does not contain a key of 64 hexadecimal digits" };
}
