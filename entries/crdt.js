export * from "#crdt";
