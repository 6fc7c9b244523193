"""The checks of a configuration that go beyond parsing it."""
