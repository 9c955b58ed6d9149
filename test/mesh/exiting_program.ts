/** A node without keys that counts its starts, and exits at once the first two times. */
import { readFileSync } from "node:fs";
import { userKeyDirectory } from "../../lib/platform/user_key.ts";
import { Mesh } from "../../mesh/mod.ts";

const mesh = await Mesh.open({ dir: "/data" });
const starts = mesh.counter("starts");
starts.add(1);
console.log(
  `start ${starts.value} ${readFileSync(`${userKeyDirectory()}/mesh.key`, "utf8").trim()}`,
);
if (starts.value < 3) process.exit();
