"""Tests of the first run, and of refused clients."""
