export * from "../mesh/adapters/express_session.ts";
