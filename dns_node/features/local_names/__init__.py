"""Local names: records that the resolver answers itself, without a zone."""
