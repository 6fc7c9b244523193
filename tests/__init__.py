"""The tests of dns-node. README.md in this folder describes them."""

import os

# Tests, and the nodes that they start, may use the test build of scripts/build-native.
os.environ.setdefault("TEST_NATIVE_BUILD", "1")

import warnings

warnings.filterwarnings("ignore", "DSA is deprecated")  # dnspython mentions it when it is imported.
