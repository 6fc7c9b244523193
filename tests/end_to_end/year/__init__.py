"""A simulated year in the life of a signed zone, on real nodes, with real resolvers."""
