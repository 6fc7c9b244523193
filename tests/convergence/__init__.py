"""The model test: random operations on a simulated cluster, compared with a plain oracle."""
