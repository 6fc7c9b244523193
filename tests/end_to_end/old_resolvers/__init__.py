"""Compares imports with a running dnsmasq and AdGuard Home."""
