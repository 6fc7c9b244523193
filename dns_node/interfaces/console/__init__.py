"""The text console, served on standard input and through `dns-node ctl`."""
