/**
 * Simulates clock skew between machines. When loaded with `--import`, it shifts the wall clock of a
 * process and its children by HEARSAY_TEST_SKEW_MS. Durations are not affected.
 *
 * @module
 */
const skewMs = Number(process.env.HEARSAY_TEST_SKEW_MS);
const TrueDate = Date;

globalThis.Date = class extends TrueDate {
  constructor(...args) {
    super(...(args.length > 0 ? args : [TrueDate.now() + skewMs]));
  }

  static now() {
    return TrueDate.now() + skewMs;
  }
};

const timeOrigin = performance.timeOrigin + skewMs;
Object.defineProperty(performance, "timeOrigin", { value: timeOrigin });
