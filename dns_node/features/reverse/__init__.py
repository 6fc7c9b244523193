"""PTR records that follow the A and AAAA records of a zone."""
