export * from "../mesh/transport/http/http_transport.ts";
