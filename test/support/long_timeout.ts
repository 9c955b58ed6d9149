/** Environment that extends the run timeout so that tests do not fail on a busy machine. */
export const LONG_TIMEOUT = { HEARSAY_TIMEOUT: "500s" };
