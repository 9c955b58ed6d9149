export * from "../mesh/adapters/express_rate_limit.ts";
