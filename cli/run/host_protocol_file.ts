/**
 * A host's copy of a protocol file. Anyone who can write to Redis can change a run's configuration,
 * so a host runs only the file that its own user names, and never a path or code from Redis.
 *
 * @module
 */
import { splitParameters } from "../../lib/gossip/parameters.ts";
import { usageError } from "../../lib/platform/user_error.ts";
import { PROTOCOL_NAMES, type ProtocolChoice } from "../../robots/protocols/choice.ts";
import type { ProtocolSource } from "../../robots/protocols/compile.ts";
import { readProtocolFile } from "../../robots/protocols/read_file.ts";
import { printable } from "../../ui/terminal/printable.ts";
import { withHash } from "../../lib/format.ts";

export class HostProtocolFile {
  /** The path in `--protocol`, or `undefined` if that names no file. */
  readonly path: string | undefined;
  #source: ProtocolSource | undefined;

  /** @param option The value of `--protocol`, which the host may share with a coordinator. */
  constructor(option: string | undefined) {
    const name = option && splitParameters(option).name;
    this.path = name && !PROTOCOL_NAMES.includes(name) ? name : undefined;
  }

  /** @throws UserError if the file is unusable. */
  read(): void {
    if (this.path !== undefined) this.#source = readProtocolFile(this.path);
  }

  /**
   * Returns the code of a run's protocol, unless that is built in. The file is read again only for
   * another digest, so an edit affects the next run, but not the next attempt of this one.
   *
   * @throws UserError (exit code 2) if this host does not have that code.
   */
  sourceFor(protocol: ProtocolChoice): ProtocolSource | undefined {
    if (protocol.sha256 === undefined) return undefined;
    if (this.#source?.sha256 !== protocol.sha256) this.read();
    const source = this.#source;
    if (source?.sha256 === protocol.sha256) return source;
    const name = printable(protocol.name);
    const isInCompose = process.env["HEARSAY_COMPOSE_PROJECT"] !== undefined;
    if (source === undefined) {
      const option = isInCompose ? "HEARSAY_PROTOCOL_FILE or HEARSAY_PROTOCOL_DIR" : "--protocol";
      throw usageError(
        `it uses the protocol file ${name}; copy that file and its imports to this host, and pass it with ${option}`,
      );
    }
    // Compose mounts the file's inode, so a container keeps a file that an editor has replaced.
    const remedy = isInCompose
      ? "; update the file on that host's machine, and then run 'docker compose restart robot' there, because a running container can keep the old file"
      : "";
    const subject = `${source.name}${source.imports?.length ? " with its imports" : ""}`;
    throw usageError(
      `${withHash(subject, source.sha256)} differs from the run's protocol file ${printable(withHash(protocol.name, protocol.sha256))}${remedy}`,
    );
  }
}
