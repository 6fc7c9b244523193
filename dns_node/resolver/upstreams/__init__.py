"""The servers that the resolver asks: delegations, server health, messages and connections."""
