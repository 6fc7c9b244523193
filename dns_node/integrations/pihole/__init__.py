"""The part of Pi-hole's version 6 API that dashboards use, translated into the node's actions."""
