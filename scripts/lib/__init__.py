"""The modules and data files of the commands in `scripts/`."""
