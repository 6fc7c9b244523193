"""A description of another nameserver that does not depend on its software."""
