/**
 * `npm run docs:strict`: regenerates docs/contributing/strict.md, which lists the recorded histories on which strict
 * and compat mode disagree.
 *
 * @module
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { strictPage } from "./strict_page.ts";

writeFileSync(join(import.meta.dirname, "../../docs/contributing/strict.md"), strictPage());
