/**
 * Extends the pauses of `pauseSelf` until a test has observed them.
 *
 * @module
 */
import { rmSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";

import { tempDirectory } from "./hearsay.ts";

const SCRIPT = `#!/bin/sh
PATH="\${PATH#*:}"
while [ -e "$0.closed" ]; do sleep 0.05; done
exec sleep "$@"
`;

/** Returns an environment in which `sleep` starts counting only after `open` is called. */
export function gatedSleep(): { env: Record<string, string>; open: () => void } {
  const directory = tempDirectory();
  const gate = join(directory, "sleep.closed");
  writeFileSync(gate, "");
  writeFileSync(join(directory, "sleep"), SCRIPT, { mode: 0o755 });
  return {
    env: { PATH: `${directory}${delimiter}${process.env["PATH"]}` },
    open: () => rmSync(gate),
  };
}
