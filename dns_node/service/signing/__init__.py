"""Signs the changes to zones, in the node or in helper processes."""
