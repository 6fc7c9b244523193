"""Readers for the configurations of resolvers: Pi-hole, AdGuard Home, dnsmasq, Unbound, hosts."""
