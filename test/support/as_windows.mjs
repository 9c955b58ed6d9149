/**
 * Preloaded into a process to imitate Windows: its platform name, its lack of process groups and
 * SIGSTOP, and its paths on the simulated disk.
 *
 * @module
 */
import { registerHooks } from "node:module";

const { platform } = process;
// The modules of Node.js and of dependencies, which may be native, must see the real platform.
Object.defineProperty(process, "platform", {
  get: () => (/node:|node_modules/.test(new Error().stack.split("\n")[2]) ? platform : "win32"),
});

const kill = process.kill.bind(process);
process.kill = (pid, signal) => {
  const code = /STOP|CONT/.test(signal) ? "ERR_UNKNOWN_SIGNAL" : pid < 0 && "ESRCH";
  if (code) throw Object.assign(new Error(code), { code });
  return kill(pid, signal);
};

registerHooks({
  resolve(specifier, context, next) {
    const isDisk = /(file_operations|simulated_directories)\.ts$/.test(context.parentURL);
    return next(isDisk && specifier === "node:path" ? "node:path/win32" : specifier, context);
  },
});
