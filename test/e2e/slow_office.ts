/**
 * Preload script that delays the opening of the office mesh in bridge.mjs, as a slow disk would.
 *
 * @module
 */
import { Mesh } from "../../mesh/mod.ts";
import { sleep } from "../../lib/platform/deadline.ts";

const DELAY_MS = 2000;

const open = Mesh.open.bind(Mesh);
Mesh.open = async (options) => {
  if (options?.dir?.endsWith("office")) await sleep(DELAY_MS);
  return open(options);
};
