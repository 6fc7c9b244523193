"""How requests change the blocking settings. The functions edit the target of a `Draft`."""
