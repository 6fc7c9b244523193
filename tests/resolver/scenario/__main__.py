"""Write docs/development/resolver-limits.md from what the scenarios measure."""

import os

from dns_node.native_module import CHOICE_VARIABLE, PYTHON
from tests.resolver.scenario import table
from tests.resolver.scenario.player import Player
from tests.resolver.scenario.script import SCENARIOS, read

os.environ[CHOICE_VARIABLE] = PYTHON
scripts = [read(path) for path in sorted(SCENARIOS.glob("*.scenario"))]
played = [(script, Player(script).play()) for script in scripts if script.attack]
table.PLACE.write_text(table.compose(played), encoding="utf-8")
print(f"wrote {table.PLACE}: {len(played)} scenarios")
