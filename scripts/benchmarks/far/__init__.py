"""The parts of `scripts/bench far`: a network with distance, its clusters, and the scenarios."""
