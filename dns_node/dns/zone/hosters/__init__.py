"""Readers for the zone exports of DNS hosters."""
