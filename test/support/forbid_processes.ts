/**
 * Keeps unit tests fast by preventing them from starting child processes such as Redis or Chromium.
 *
 * @module
 */
import childProcess from "node:child_process";
import { syncBuiltinESMExports } from "node:module";

for (const name of ["exec", "execFile", "execFileSync", "execSync", "fork", "spawn", "spawnSync"]) {
  Reflect.set(childProcess, name, () => {
    throw new Error(`unit tests must not call ${name}(); move the test to a *_e2e_test.ts file`);
  });
}
syncBuiltinESMExports();
