/**
 * Opens a mesh with the options in its argument, writes its ID as a key, and prints the keys that
 * it receives. Each line of input is written as a further key.
 *
 * @module
 */
import { createInterface } from "node:readline";
import { Mesh, type MeshOptions } from "../../../mesh/mod.ts";

const mesh = await Mesh.open(JSON.parse(process.argv[2]!) as MeshOptions);
mesh.on("change", ({ key }) => void process.stdout.write(`${key}\n`));
mesh.set(mesh.id, true);
for await (const key of createInterface(process.stdin)) mesh.set(key, true);
await mesh.close();
