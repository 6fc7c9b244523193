"""The parts of `scripts/bench hosting`: many small zones, their servers, and the scenarios."""
