/**
 * A mesh node that increments a counter until it is killed. It prints the restored count at
 * startup. For each new count N, it prints `N?` before the write and `N` once the write is durable.
 *
 * @module
 */
import { Mesh, type MeshOptions } from "../../mesh/mod.ts";

const mesh = await Mesh.open(JSON.parse(process.argv[2]!) as MeshOptions);
const writes = mesh.counter("writes");
let count = Number(mesh.get(mesh.id) ?? 0);
console.log(count);
for (;;) {
  count += 1;
  console.log(`${count}?`);
  mesh.set(mesh.id, count);
  writes.add();
  await mesh.flush();
  console.log(count);
}
