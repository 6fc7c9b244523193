"""Small installations, for `scripts/bench memory` and `scripts/bench year`."""
