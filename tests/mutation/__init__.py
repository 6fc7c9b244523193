"""Mutation testing; see docs/development/mutation.md."""
