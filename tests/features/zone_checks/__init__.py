"""Tests of CHECK and the daily check that need no network."""
