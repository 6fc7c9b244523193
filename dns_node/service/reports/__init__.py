"""The answer to a change, with what the change replaced, hid or broke."""
