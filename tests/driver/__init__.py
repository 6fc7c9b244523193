"""Crosses all features with faults on simulated clusters, and checks rules that always hold."""
