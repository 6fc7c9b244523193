"""Rules and settings that name a zone, view, device or account follow it when it changes."""
