"""Runs scenarios and sweeps."""

import hashlib
import itertools
import os
import warnings
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path

from ._command import InputError, call
from ._notation import Value, arms, changes, exact, mapping, written
from ._results import Limits, Run, Sweep


def run(
    scenario: str | os.PathLike[str],
    *,
    set: Mapping[str, Value] | None = None,
    compare: Mapping[str, Mapping[str, Value]] | None = None,
    seed: int | None = None,
    replications: int | None = None,
    probes: bool | None = None,
    threads: int | None = None,
    out: str | os.PathLike[str] | None = None,
    overwrite: bool = False,
    quiet: bool = False,
) -> Run:
    """Runs a scenario and its arms.

    `scenario` is a file, or the name of a built-in scenario. `set` overrides values by path.
    `compare` maps arm names to their overrides. By default the scenario's own arms are run; `{}` runs none.

    `replications` fixes the number of seeds per arm, as `run.replications` does. By default, seeds are added
    until the answer is resolved.
    `probes=True` measures the bottleneck with probe runs and `probes=False` only estimates it. By default, probes
    are run if they are cheap.

    Results go to `out`, which must not exist unless `overwrite`, or to `results/NAME`, `results/NAME-2` and so
    on: runs with different results get separate folders.
    """
    arguments = ["run", os.fspath(scenario), *changes(set), *arms(compare)]
    arguments += [] if seed is None else ["--seed", str(seed)]
    arguments += [] if replications is None else ["--replications", str(replications)]
    arguments += [] if probes is None else ["--probes" if probes else "--no-probes"]
    arguments += [] if threads is None else ["--threads", str(threads)]
    arguments += [] if out is None else ["--out", os.fspath(out)]
    if overwrite:
        arguments.append("--overwrite")
    elif out is None:
        arguments.append("--keep")
    return Run(_report(call(arguments, quiet=quiet)))


def sweep(
    sweep: str | os.PathLike[str],
    *,
    axes: Mapping[str, Iterable[Value]] | None = None,
    set: Mapping[str, Value] | None = None,
    replications: int | None = None,
    check: Sequence[int] = (),
    jobs: int | None = None,
    out: str | os.PathLike[str] | None = None,
    quiet: bool = False,
) -> Sweep:
    """Executes the missing runs of a sweep and merges the results.

    `sweep` is a file, or the name of a built-in sweep. With `axes` it is a scenario, which is
    run at every combination of their values: `lightcone.sweep("quickstart", axes={"execution.cores": [1, 8]})`.

    `check` lists the points whose forecasts are checked with full runs.

    Completed runs are reused. They are stored in `out`, or in a folder under `results/sweeps` specific to this
    sweep, these changes and these replications.
    """
    file = Path(sweep)
    name = file.name.removesuffix(".ron").removesuffix(".json")
    if axes is not None:
        text = _sweep_file(file, axes)
        name += f"-{_short(text)}"
        file = _write_sweep_file(Path("results/sweeps") / name, text)
    options = changes(set) + ([] if replications is None else ["--replications", str(replications)])
    if out is None:
        first = Path("results/sweeps") / (f"{name}-{_short(repr(options))}" if options else name)
        out = next(folder for folder in _numbered(first) if _is_free_for(folder, [os.fspath(file), *options]))
    target = [os.fspath(file), "--out", os.fspath(out), *options]
    parallel = [] if jobs is None else ["--jobs", str(jobs)]
    checked = [f"--check={point}" for point in check]
    said = call(["sweep", "run", *target, *parallel, *checked], quiet=quiet, tolerated=[3])
    failed = [line for line in said if line.startswith("failed: ")]
    if failed:
        warnings.warn("\n".join(failed), stacklevel=2)
    call(["sweep", "merge", *target], quiet=True)
    return Sweep(_report(call(["sweep", "report", *target], quiet=True)))


def find(
    field: str,
    scenario: str | os.PathLike[str],
    *,
    until: str | Sequence[str] = (),
    minimize: str | None = None,
    maximize: str | None = None,
    show: str | Sequence[str] = (),
    along: Mapping[str, str | Iterable[Value]] | None = None,
    set: Mapping[str, Value] | None = None,
    compare: Mapping[str, Mapping[str, Value]] | None = None,
    replications: int | None = None,
    jobs: int | None = None,
    out: str | os.PathLike[str] | None = None,
    quiet: bool = False,
) -> Limits:
    """Finds the maximum or minimum value of a parameter that meets the conditions, and the bottleneck there.

    `until` gives the conditions, such as `"missed_votes <= 1 %"`. `along` finds the limit for several values of up to
    two other fields: `{"execution.speed": "1x..64x/4"}` or `{"execution.cores": [1, 4, 16]}`.
    With `minimize` or `maximize`, it finds the value in the field's range that optimizes that metric.
    `show` names further metrics to report there. The rest is as in `run`.
    """
    conditions = [until] if isinstance(until, str) else until
    ranges = [
        f"{path}={values if isinstance(values, str) else ','.join(str(value) for value in values)}"
        for path, values in (along or {}).items()
    ]
    arguments = ["find", field, os.fspath(scenario), *changes(set), *arms(compare)]
    arguments += [part for text in conditions for part in ("--until", text)]
    arguments += [] if minimize is None else ["--minimize", minimize]
    arguments += [] if maximize is None else ["--maximize", maximize]
    arguments += [part for name in ([show] if isinstance(show, str) else show) for part in ("--show", name)]
    arguments += [part for text in ranges for part in ("--along", text)]
    arguments += [] if replications is None else ["--replications", str(replications)]
    arguments += [] if jobs is None else ["--jobs", str(jobs)]
    arguments += [] if out is None else ["--out", os.fspath(out)]
    return Limits(_report(call(arguments, quiet=quiet)))


def _sweep_file(scenario: Path, axes: Mapping[str, Iterable[Value]]) -> str:
    """A sweep of a scenario over every combination of values."""
    files = [scenario, *(scenario.with_name(scenario.name + ending) for ending in (".ron", ".json"))]
    values = [mapping({"path": exact(path), "values": f"[{', '.join(map(written, v))}]"}) for path, v in axes.items()]
    fields = {
        "version": "1",
        # From the folder of the sweep file; a name stays one.
        "scenario": exact(next((path.resolve() for path in files if path.is_file()), scenario)),
        "axes": f"[{', '.join(values)}]",
        "design": exact("Grid"),
        "random_numbers": exact("Common"),
    }
    return mapping(fields) + "\n"


def _write_sweep_file(stem: Path, text: str) -> Path:
    """Writes a sweep file under the first name that holds no other text."""
    files = (path.with_name(f"{path.name}.ron") for path in _numbered(stem))
    file = next(file for file in files if not file.exists() or file.read_text(encoding="utf-8") == text)
    if not file.exists():
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text, encoding="utf-8")
    return file


def _is_free_for(folder: Path, sweep: Sequence[str]) -> bool:
    """Whether a folder is absent or holds this sweep. After an edit of the scenario or a table, it holds another."""
    try:
        if folder.exists():
            call(["sweep", "status", *sweep, "--out", os.fspath(folder)], quiet=True)
    except InputError:
        return False
    return True


def _numbered(path: Path) -> Iterator[Path]:
    """`NAME`, `NAME-2`, `NAME-3` and so on."""
    yield path
    yield from (path.with_name(f"{path.name}-{number}") for number in itertools.count(2))


def _short(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:8]


def _report(lines: Sequence[str]) -> Path:
    """The folder of the report whose path the command printed."""
    return Path(next(line for line in lines if line.startswith("report ")).removeprefix("report ")).parent
