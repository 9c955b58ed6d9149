/**
 * Runs before each test file. Property tests without their own `numRuns` try a few inputs in the
 * gate and more in `npm run test:nightly`.
 *
 * @module
 */
import { configureGlobal } from "fast-check";

import { FIRST_SEED, runs } from "./runs.ts";

configureGlobal({ numRuns: runs(25, 100), seed: FIRST_SEED });
