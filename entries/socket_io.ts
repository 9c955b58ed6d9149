export * from "../mesh/adapters/socket_io.ts";
