"""What a change asks for, who may ask for it, and how it becomes a command for the log."""
