export * from "#simulation";
