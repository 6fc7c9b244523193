"""Changes of records that are made later, or for a while. DESIGN.md explains how they work."""
