/**
 * Prints the trace hashes of seeds 1 to N as JSON. Usage: `node print_hashes.ts N`.
 *
 * @module
 */
import { hashesOf } from "./hashes.ts";

console.log(JSON.stringify(hashesOf(Number(process.argv[2]))));
