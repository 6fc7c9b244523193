"""The parts of `scripts/bench browsing`: a small Internet, its clients, and the resolvers."""
