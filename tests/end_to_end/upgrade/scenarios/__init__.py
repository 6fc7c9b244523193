"""One module for each migration. The docstring of the parent package describes their hooks."""
