"""Recognizes the sample zone files of a checkout."""

from hashlib import file_digest
from typing import Final

SAMPLE_DIGESTS: Final = {
    "example.com.": "ea92a04a80564a9798a21510a7c60f9d72400f65dcecfc861e54f7c3476c7141",
    "cs244b.com.": "1d5ebf117fe6c1b4754e8adf4de8f2582400efe7f71c53a4f2d673dafad09249",
    "cats.com.": "20fc93abc3db6c13391471788526fdc1c8372cc92c7290810757f5831e571f94",
}
"""The SHA-256 digest of the file of each sample zone."""


def is_sample(path: str) -> bool:
    """Return whether the file at *path* is a sample as it was shipped. An edited one is the user's
    own zone file."""
    try:
        with open(path, "rb") as file:
            return file_digest(file, "sha256").hexdigest() in SAMPLE_DIGESTS.values()
    except OSError:
        return False
