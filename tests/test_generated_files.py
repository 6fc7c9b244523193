"""Files that are made from tables in the code agree with them."""

import re
import subprocess
import sys

import pytest

from dns_node.cli.subcommands import COMMANDS
from scripts.lib.generated_files import FILES, ROOT


@pytest.mark.parametrize("name", FILES)
def test_generated_files_are_up_to_date(name):
    text = (ROOT / name).read_text()
    assert FILES[name](text) == text, "run scripts/generate"


@pytest.mark.needs("groff")
def test_the_man_page_is_valid_and_names_every_subcommand():
    command = "groff", "-man", "-ww", "-Tutf8", "-P-cbou", ROOT / "deploy/dns-node.8"
    shown = subprocess.run(command, capture_output=True, text=True, check=True)
    assert not shown.stderr
    assert set(re.findall(r"^   dns.node (\S+)$", shown.stdout, re.M)) == COMMANDS.keys() - {""}


@pytest.mark.parametrize("used_lines", [0, 1, 99])
def test_a_node_accepts_the_sample_configuration(tmp_path, used_lines):
    text = (ROOT / "deploy/dns-config.sample.json").read_text()
    file = tmp_path / "dns-config.json"
    if used_lines:
        text = re.sub(r'/\* (".*) \*/', r"\1", text, count=used_lines)
    file.write_text(text)
    check = sys.executable, "-m", "dns_node", "check", "-c", file, "--data-dir", tmp_path / "data"
    subprocess.run(check, check=True)
