export * from "../mesh/transport/udp/udp_transport.ts";
