"""The clients of Pi-hole's API against whole nodes."""
