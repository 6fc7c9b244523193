"""Builds the files of an image by running its Dockerfile, without a container engine.

A `System` takes the place of the base image.  The packages that `apt-get install` names appear
after its RUN instruction.
"""

import json
import re
import shlex
from dataclasses import dataclass, field
from pathlib import Path
from string import Template

from tests.artifacts.system import Process, System, run

_APT_GET = '#!/bin/sh\n[ "$1" != install ] || { shift; echo "$@" >>/wanted; }\n'
_BASE_PACKAGES = {"debian": [], "python": ["python3"]}


@dataclass
class Installation:
    """An installed artifact, and the way to start it."""

    system: System
    process: Process = field(default_factory=Process)
    entry_point: list[str] = field(default_factory=list)
    health_check: list[str] = field(default_factory=list)


def build_image(
    context: Path, dockerfile: str, folder: Path, python: Path, target: str | None = None
) -> Installation:
    """Build the stages of *dockerfile* in *folder*, up to *target*, and return the last one."""
    text = (context / dockerfile).read_text().replace("\\\n", " ")
    head, *sections = re.split(r"^FROM ", text, flags=re.MULTILINE)
    arguments = dict(re.findall(r"^ARG (\w+)=(.*)", head, re.MULTILINE))
    stages: dict[str, Installation] = {}
    for section in sections:
        first, *lines = section.splitlines()
        base, _, name = Template(first).substitute(arguments).partition(" AS ")
        image = stages[name] = Installation(System(folder / f"stage-{name}", python))
        image.system.install(_BASE_PACKAGES[base.partition(":")[0]])
        image.system.write("/usr/bin/apt-get", _APT_GET).chmod(0o755)
        for line in lines:
            if line and not line.startswith("#"):
                _follow(line, image, context, stages)
        if name == target:
            break
    return image


def _follow(line: str, image: Installation, context: Path, stages: dict[str, Installation]) -> None:
    system, process = image.system, image.process
    instruction, _, rest = line.partition(" ")
    match instruction, shlex.split(rest):
        case "RUN", _:
            assert process.user == "0"
            wanted = system.write("/wanted", "")
            system.build(rest, process)
            system.install(word for word in wanted.read_text().split() if word[0] != "-")
        case "COPY", [source, place]:
            _copy(context / source, system, place)
        case "COPY", [stage, source, place]:
            _copy(stages[stage.removeprefix("--from=")].system.path(source), system, place)
        case "ENV", pairs:
            expanded = [Template(pair).substitute(process.variables) for pair in pairs]
            process.variables.update(pair.split("=", 1) for pair in expanded)
        case "USER", [user]:
            process.user, process.group = user.split(":")
        case "WORKDIR", [place]:
            process.folder = place
        case "VOLUME", places:
            process.writable += places
        case "ENTRYPOINT", _:
            image.entry_point = json.loads(rest)
        case "HEALTHCHECK", _:
            image.health_check = json.loads(rest.partition("CMD")[2])
        case _:
            assert instruction == "EXPOSE", f"Teach {__name__} this instruction: {line}"


def _copy(source: Path, system: System, place: str) -> None:
    target = system.path(place)
    if source.is_file() and place.endswith("/"):
        target /= source.name
    target.parent.mkdir(parents=True, exist_ok=True)
    run("cp", "--archive", "--no-target-directory", source, target)
