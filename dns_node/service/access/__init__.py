"""Access control: permission rules, local users, and the log of denied requests."""
