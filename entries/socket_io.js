export * from "#socket_io";
