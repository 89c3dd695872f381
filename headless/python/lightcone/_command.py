"""Calls the command, shows its progress and raises its errors as exceptions."""

import json
import os
import shutil
import subprocess
import sys
from collections.abc import Sequence
from importlib import metadata
from pathlib import Path
from threading import Thread

from ._progress import Progress


class LightconeError(Exception):
    """Base class of all errors; carries the command's error message."""


class InputError(LightconeError, ValueError):
    """A scenario, a path, a value or a folder is invalid; nothing was run."""


class RunError(LightconeError, RuntimeError):
    """A run, or writing its results, failed."""


def program() -> Path:
    """The command that came with this package, or the one on the search path."""
    name = "lightcone.exe" if os.name == "nt" else "lightcone"
    try:
        files = metadata.files("lightcone-sim") or []
    except metadata.PackageNotFoundError:
        files = []
    for file in files:
        path = Path(str(file.locate()))
        if file.name == name and path.is_file():
            return path.resolve()
    found = shutil.which(name)
    if found is None:
        raise LightconeError("the command `lightcone` is not installed: install this package from its wheel")
    return Path(found)


def call(arguments: Sequence[str], *, quiet: bool, tolerated: Sequence[int] = ()) -> list[str]:
    """Runs the command and returns the lines it prints.

    Exit codes other than 0 and `tolerated` raise an exception with the command's message.
    """
    command = [str(program()), *arguments]
    environment = {**os.environ, "LIGHTCONE_PROGRESS": "json"}
    lines: list[str] = []
    messages: list[str] = []
    with subprocess.Popen(
        command,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        env=environment,
        encoding="utf-8",
        errors="replace",
    ) as process:
        assert process.stdout is not None and process.stderr is not None
        reader = Thread(target=lines.extend, args=(process.stdout,), daemon=True)
        reader.start()
        try:
            with Progress(quiet=quiet) as progress:
                for line in process.stderr:
                    if line.startswith('{"progress":'):
                        progress.show(json.loads(line)["progress"])
                    else:
                        messages.append(line)
        except BaseException:  # an interrupt, too
            process.terminate()
            raise
        reader.join()
    # The user has to learn where displaced files went.
    messages += [line for line in lines if line.startswith("note: ") and " now in " in line]
    message = "".join(messages).strip()
    if process.returncode in (0, *tolerated):
        if message:
            print(message, file=sys.stderr)
        return [line.rstrip("\n") for line in lines]
    message = message.removeprefix("error: ") or f"`lightcone` ended with exit code {process.returncode}"
    raise (InputError if process.returncode == 2 else RunError)(message)
