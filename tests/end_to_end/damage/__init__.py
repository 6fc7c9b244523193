"""Seeded trials that damage the files of real nodes."""
