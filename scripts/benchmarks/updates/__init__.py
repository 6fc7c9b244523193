"""The servers, clients and measurements of ``scripts/bench updates``."""
