"""A data directory of each release, in a folder that is named after its commit.

``data.tar.gz`` is the directory that the release wrote.  ``expected.json`` has its credentials and
last revision, the whole *outputs* of some commands and *excerpts* of others, and a revision that
added a name.
"""

from pathlib import Path

FOLDER = Path(__file__).parent
RELEASES = sorted(path.parent.name for path in FOLDER.glob("*/data.tar.gz"))
