export * from "#udp";
