"""Python values in the notation of scenario files."""

import hashlib
import io
import json
import math
import re
from collections.abc import Mapping, Sequence
from datetime import timedelta
from decimal import Decimal
from numbers import Integral, Real
from os import PathLike
from pathlib import Path
from typing import Any, TypeAlias

Value: TypeAlias = Any
"""What a field can be set to: numbers, strings, booleans, None, lists and mappings of them.

A choice with fields is written as in a scenario, `"Gossipsub(mesh: 8)"`, or as a mapping,
`{"Gossipsub": {"mesh": 8}}`. Quantities are strings with a unit, `"2x"` or `"80 ms"`, or a `timedelta`.
A data frame of polars or pandas stands for a file with that table.
"""

_CHOICE = re.compile(r"[A-Z][A-Za-z0-9]*\s*\(.*\)", re.DOTALL)


def written(value: Value) -> str:
    """Formats a value in scenario notation; numbers keep their full precision."""
    if isinstance(value, str) and _CHOICE.fullmatch(value.strip()):
        return value.strip()
    return exact(value)


def exact(value: Value) -> str:
    """Like `written`, but always quotes strings; used for names and for the items of lists and mappings."""
    match value:
        case None:
            return "None"
        case bool():
            return "true" if value else "false"
        case str():
            return json.dumps(value, ensure_ascii=False)
        case Integral():
            return str(int(value))
        case Decimal() if value.is_finite():
            return str(value)
        case Real() if math.isfinite(value):
            return repr(float(value))
        case timedelta():
            return f'"{value // timedelta(microseconds=1)} us"'
        case PathLike():
            return exact(str(value))
        case Mapping():
            return mapping({key: exact(item) for key, item in value.items()})
        case Sequence():
            return f"[{', '.join(map(exact, value))}]"
    if hasattr(type(value), "write_parquet") or hasattr(type(value), "to_parquet"):
        return exact(_saved(value))
    if hasattr(value, "tolist"):  # of numpy: an array, or one of its numbers and booleans
        return exact(value.tolist())
    raise TypeError(f"{value!r} has no form in a scenario: use a number, a string, a list or a mapping")


def _saved(frame: Value) -> Path:
    """Saves a data frame under a name that follows from its contents, so that a later call finds the same runs."""
    buffer = io.BytesIO()
    if hasattr(type(frame), "write_parquet"):
        frame.write_parquet(buffer)
    else:
        # An index of pandas that merely numbers the rows is no column.
        frame.to_parquet(buffer, index=any(frame.index.names) or frame.index.dtype.kind not in "iu")
    contents = buffer.getvalue()
    file = Path("results/tables", f"{hashlib.sha256(contents).hexdigest()[:16]}.parquet").resolve()
    if not file.is_file() or file.read_bytes() != contents:
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(contents)
    return file


def mapping(entries: Mapping[str, str]) -> str:
    """Formats a mapping whose values are already in scenario notation."""
    return "{" + ", ".join(f"{exact(str(key))}: {item}" for key, item in entries.items()) + "}"


def changes(values: Mapping[str, Value] | None) -> list[str]:
    """Arguments that change values by path."""
    return [part for path, value in (values or {}).items() for part in ("--set", f"{path}={written(value)}")]


def arms(compare: Mapping[str, Mapping[str, Value]] | None) -> list[str]:
    """Arguments that replace the scenario's comparison arms."""
    if compare is None:
        return []
    changed = {name: mapping({path: written(v) for path, v in values.items()}) for name, values in compare.items()}
    return [
        "--set",
        f"compare=[{', '.join(f'[{exact(name)}, {values}]' for name, values in changed.items())}]",
    ]
