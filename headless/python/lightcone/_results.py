"""Result folders: the answer, tables as frames, plots that a notebook shows."""

import atexit
import hashlib
import html
import json
import os
import re
import shutil
import tempfile
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, TypeAlias, overload

from ._command import InputError, call
from ._notation import Value, exact

if TYPE_CHECKING:
    import pandas
    import polars

Frames: TypeAlias = Literal["polars", "pandas"]


def _library(frames: Frames | None) -> Any:  # noqa: ANN401 (one of two modules)
    """The requested data frame library, or whichever is installed, preferring polars."""
    if frames not in (None, "polars", "pandas"):
        raise ValueError(f"frames={frames!r}: expected 'polars' or 'pandas'")
    if frames != "pandas":
        try:
            import polars

            return polars
        except ImportError:
            if frames == "polars":
                raise
    try:
        import pandas

        return pandas
    except ImportError:
        if frames == "pandas":
            raise
    raise ImportError("tables need polars, or pandas with pyarrow: `pip install polars`")


@dataclass(frozen=True)
class Caveat:
    """A warning to check before trusting a result."""

    kind: str
    """What it is about, such as `reverts` or `stalled`. The manual's page on results lists the kinds."""
    message: str
    """Its text, which may change between releases."""
    arm: str | None = None
    """The arm of a `Run` that has it; `None` if it is about the scenario, or not about a `Run`."""


class Plot:
    """A plot: shown as the last value of a notebook's cell."""

    def __init__(self, path: Path) -> None:
        """The plot in an SVG file, with its numbers in a CSV file beside it."""
        self.path = path
        self.svg = path.read_text(encoding="utf-8")

    def _repr_svg_(self) -> str:
        return self.svg

    def __repr__(self) -> str:
        """The plot's path, for environments that cannot display it."""
        return f"<Plot {self.path}>"

    def save(self, path: str | os.PathLike[str]) -> None:
        """Writes it as an SVG file."""
        Path(path).write_text(self.svg, encoding="utf-8")

    @overload
    def data(self, frames: Literal["polars"]) -> "polars.DataFrame": ...
    @overload
    def data(self, frames: Literal["pandas"]) -> "pandas.DataFrame": ...
    @overload
    def data(self, frames: None = None) -> Any: ...  # noqa: ANN401
    def data(self, frames: Frames | None = None) -> Any:
        """The plotted data, as a polars or pandas frame."""
        return _library(frames).read_csv(self.path.with_suffix(".csv"))


def _texts(values: Value) -> list[str]:
    """One value of an axis or several, as the command takes them."""
    if isinstance(values, str):
        return [values]
    if isinstance(values, Iterable):
        return [text for value in values for text in _texts(value)]
    return [exact(values)]


def _drawn(folder: Path, options: list[str]) -> Plot:
    """A new plot of a result. Its files are temporary, so that the result's folder stays as it is."""
    home = Path(tempfile.mkdtemp(prefix="lightcone-"))
    atexit.register(shutil.rmtree, home, ignore_errors=True)
    call(["plot", *options, f"--out={home / 'plot.svg'}", "--", str(folder)], quiet=True)
    return Plot(home / "plot.svg")


def _hash(file: Path) -> str | None:
    """The hash of a file's contents, or `None` if there is no such file."""
    return hashlib.sha256(file.read_bytes()).hexdigest() if file.is_file() else None


class _Folder:
    """What result folders of runs and sweeps have in common."""

    sentence: str = ""
    """The answer in one sentence, over all seeds. Empty if the folder has none."""
    model_error: str = ""
    """How far the model has missed measurements of that kind of figure, in one line. Empty if the folder has none."""
    _figures: tuple[str, ...] = ()

    def __init__(self, path: str | os.PathLike[str], *identifying: str) -> None:
        """Opens a folder. The contents of the `identifying` files tell this result from any that replaces it."""
        self._path = self._opened_at = Path(path)
        self._hashes = {name: digest for name in identifying if (digest := _hash(self._path / name))}
        file = self._path / "warnings.json"
        stored = json.loads(file.read_text(encoding="utf-8")) if file.is_file() else []
        self._warnings = [Caveat(warning["kind"], warning["message"]) for warning in stored]

    def _locate(self) -> bool:
        """Whether the result still exists. If a later command moved it to `NAME-2` or the like, it is followed."""

        def is_in(folder: Path) -> bool:
            return all(_hash(folder / name) == digest for name, digest in self._hashes.items())

        if is_in(self._path):
            return True
        numbered = re.compile(re.escape(self._opened_at.name) + r"-\d+")
        for folder in self._opened_at.parent.glob("*"):
            if numbered.fullmatch(folder.name) and is_in(folder):
                self._path = folder
                return True
        return False

    def _file_path(self, name: str) -> Path:
        """The path of a file of this result, and never that of a result which has replaced it."""
        if not self._locate():
            raise InputError(f"{self._path} holds another result by now; this one was replaced, edited or moved")
        return self._path / name

    @property
    def path(self) -> Path:
        """The folder."""
        self._locate()
        return self._path

    @property
    def report(self) -> Path:
        """Path of the HTML report."""
        return self._file_path("report.html")

    @property
    def warnings(self) -> list[Caveat]:
        """The warnings of the runs behind the result."""
        return list(self._warnings)

    @property
    def tables(self) -> list[str]:
        """Names of the tables; `SCHEMA.md` in the folder describes their columns."""
        return sorted(file.stem for file in self.path.glob("*.parquet"))

    @property
    def plots(self) -> list[str]:
        """Names of the plots."""
        return sorted(file.stem for file in (self.path / "plots").glob("*.svg"))

    @overload
    def table(self, name: str, frames: Literal["polars"]) -> "polars.DataFrame": ...
    @overload
    def table(self, name: str, frames: Literal["pandas"]) -> "pandas.DataFrame": ...
    @overload
    def table(self, name: str, frames: None = None) -> Any: ...  # noqa: ANN401
    def table(self, name: str, frames: Frames | None = None) -> Any:
        """Reads a table as a data frame of the library `frames`; by default polars if installed, otherwise pandas."""
        library = _library(frames)
        return library.read_parquet(self._file("table", name, self.tables, f"{name}.parquet"))

    def plot(
        self,
        name: str | None = None,
        *,
        x: str | None = None,
        y: str | None = None,
        lines: str | None = None,
        at: Mapping[str, Value] | None = None,
        difference: str | bool = False,
    ) -> Plot:
        """Loads a plot by name, or the report's first; or else draws one as `lightcone plot` does.

        `x` is an axis or a metric, `y` is a metric, and the axis `lines` gets a line for each value. `at` selects
        points by one or several values of axes. `difference` shows paired differences: from `"AXIS=VALUE"`, from the
        first value of `"AXIS"`, or with `True` from the first line.
        """
        named = {"x": x, "y": y, "lines": lines, "difference": "" if difference is True else difference or None}
        options = [f"--{option}={value}" for option, value in named.items() if value is not None]
        options += [f"--at={axis}={value}" for axis, values in (at or {}).items() for value in _texts(values)]
        if options:
            if name is not None:
                raise InputError(f"either name a stored plot, or choose what to draw; {name!r} is a name")
            return _drawn(self._file_path(""), options)
        name = next(iter([*self._figures, *self.plots]), "") if name is None else name
        return Plot(self._file("plot", name, self.plots, f"plots/{name}.svg"))

    def _reserves(self) -> list[str]:
        """The lines that follow an answer: the model error and the warnings."""
        return [*filter(None, [self.model_error]), *self._warning_lines()]

    def _warning_lines(self) -> list[str]:
        return [f"warning: {message}" for message in dict.fromkeys(warning.message for warning in self.warnings)]

    def _show(self, shown: dict[str, Any]) -> None:
        self.sentence, self._figures = shown.get("sentence", ""), tuple(shown.get("figures", ()))
        self.model_error = shown.get("model_error", "")

    def _html(self, opening: str, table: list[list[str]]) -> str:
        """A notebook's display: the answer, its table, the warnings, the first figure and a link to the report."""
        rows = (
            "".join(f"<{tag}>{html.escape(cell)}</{tag}>" for cell in row)
            for row, tag in zip(table, ["th", *["td"] * len(table)], strict=False)
        )
        report = html.escape((self.path / "report.html").as_posix())
        try:
            figure = self.plot().svg if self._figures else ""
        except (InputError, KeyError):
            # The folder has been moved or replaced.
            figure = ""
        return "".join(
            [
                f"<p><b>{html.escape(opening)}</b></p>",
                f"<table>{''.join(f'<tr>{row}</tr>' for row in rows)}</table>" if table else "",
                *(f"<p>{html.escape(line)}</p>" for line in self._reserves()),
                f'{figure}<p><a href="{report}" target="_blank">{report}</a></p>',
            ]
        )

    def _file(self, what: str, name: str, names: list[str], file: str) -> Path:
        path = self._file_path(file)
        if name not in names:
            raise KeyError(f"{self.path} has no {what} {name!r}; it has {', '.join(names) or 'none'}")
        return path


class Run(_Folder):
    """A finished run with its arms, as `lightcone.run` returns it; `Run("results/quickstart")` opens a folder."""

    def __init__(self, path: str | os.PathLike[str]) -> None:
        """Opens a result folder."""
        super().__init__(path, "summary.json")
        manifest = self._read("manifest.json")
        _refuse_later(self.path, manifest, 2)
        self.summary: dict[str, Any] = self._read("summary.json")
        """The contents of `summary.json`. Its `arms` and `comparisons` hold the first seed only; see `estimates`."""
        self.answer: str = "\n".join(filter(None, (self.summary["answer"][part] for part in ("headline", "detail"))))
        """The bottleneck and the main results of the first seed only, as text; see `sentence`."""
        self.bottleneck: dict[str, Any] | None = self.summary.get("bottleneck")
        """The bottleneck: its `resource`, whether it was `measured`, and more. `None` if it is not stored."""
        self.digest: str = manifest["digest"]
        """Hash of the baseline run's entire history; identical on every machine."""
        self.command: str = manifest["command"]
        """The command that reproduces it."""
        self.arms: list[str] = [arm["name"] for arm in manifest["arms"]]
        """Names of the runs, `base` first; they appear in the column `arm` of every table."""
        self.metrics: dict[str, dict[str, float | None]] = {
            arm["name"]: arm.get("metrics", {}) for arm in self.summary["arms"]
        }
        """Every metric of the first seed only, by arm and name; see `estimates`.

        It is `None` where it has no value.
        """
        self.missing: dict[str, dict[str, str]] = {
            arm["name"]: arm.get("missing_metrics", {}) for arm in self.summary["arms"]
        }
        """Why those are `None`, such as `censored`, or `unbounded` if the run does not keep up."""
        self._shown: dict[str, Any] = self.summary.get("shown", {})
        self._show(self._shown)

    @overload
    def estimates(self, frames: Literal["polars"]) -> "polars.DataFrame": ...
    @overload
    def estimates(self, frames: Literal["pandas"]) -> "pandas.DataFrame": ...
    @overload
    def estimates(self, frames: None = None) -> Any: ...  # noqa: ANN401
    def estimates(self, frames: Frames | None = None) -> Any:
        """The table of the answer as a data frame, with a row for each arm and metric, the scenario's metric first.

        `mean` is over all `seeds`, and `low` and `high` are the ends of its 95 % confidence interval. `difference` is
        the paired difference from the baseline in the metric's unit, and `change` is the same as a share of the
        baseline's mean. Their intervals are in the columns that end in `_low` and `_high`. `missing` says why there is
        no mean.
        """
        table = self.summary.get("table")
        if table is None:
            raise InputError(f"{self.path} stores only one seed; use `metrics`")
        rows = [
            {"arm": arm["arm"], "metric": metric, "seeds": len(table["seeds"]), **_estimate(arm["estimates"][column])}
            for column, metric in enumerate(table["metrics"])
            for arm in table["arms"]
        ]
        return _library(frames).DataFrame({name: [row[name] for row in rows] for name in rows[0]})

    def _warning_lines(self) -> list[str]:
        if "warnings" not in self._shown:
            return super()._warning_lines()
        return [f"warning: {message}" for message in self._shown["warnings"]]

    def _opening(self) -> str:
        return self.sentence or f"With the first seed: {self.answer}"

    @property
    def warnings(self) -> list[Caveat]:
        """The warnings of the scenario and of every arm. Those stored without a kind have `other`."""
        found = [Caveat("scenario", message) for message in self.summary.get("scenario_warnings", [])]
        for arm in self.summary["arms"]:
            kinds = arm.get("warning_kinds", ["other"] * len(arm["warnings"]))
            found += [Caveat(kind, text, arm["name"]) for kind, text in zip(kinds, arm["warnings"], strict=False)]
        return found

    def _read(self, name: str) -> dict[str, Any]:
        try:
            found: dict[str, Any] = json.loads((self.path / name).read_text(encoding="utf-8"))
        except (FileNotFoundError, NotADirectoryError):
            raise InputError(f"{self.path} is not a finished result folder: it has no {name}") from None
        return found

    def __repr__(self) -> str:
        """The answer, its table, its warnings and the path of the report."""
        table: list[list[str]] = self._shown.get("table", [])
        widths = [max(map(len, column)) for column in zip(*table, strict=True)]
        rows = ("  ".join(map(str.ljust, row, widths)).rstrip() for row in table)
        return "\n".join([self._opening(), *rows, *self._reserves(), str(self.path / "report.html")])

    def _repr_html_(self) -> str:
        return self._html(self._opening(), self._shown.get("table", []))


def _refuse_later(folder: Path, stored: dict[str, Any], latest: int) -> None:
    """Raises an error if a file's format, such as `lightcone-result/2`, has a version after the `latest`."""
    found = str(stored.get("format"))
    version = found.rpartition("/")[2]
    if version.isdecimal() and int(version) > latest:
        raise InputError(f"{folder}: a later version of Lightcone wrote it as `{found}`; update Lightcone to open it")


def _estimate(stored: dict[str, Any]) -> dict[str, Any]:
    """The columns of an estimate in `summary.json`."""

    def around(middle: float | None, half: float | None) -> tuple[float | None, float | None]:
        return (None, None) if middle is None or half is None else (middle - half, middle + half)

    mean, difference = stored["mean"], stored["difference"]
    # An interval without ends is symmetric.
    low, high = (stored["low"], stored["high"]) if "low" in stored else around(mean, stored["half_width"])
    least, most = stored.get("difference_ends") or around(difference, stored["difference_half_width"])
    change_low, change_high = stored.get("relative_ends") or (None, None)
    has_change = mean is not None and difference is not None and mean > difference
    return {
        "mean": mean,
        "low": low,
        "high": high,
        "difference": difference,
        "difference_low": least,
        "difference_high": most,
        "change": difference / (mean - difference) if has_change else None,
        "change_low": change_low,
        "change_high": change_high,
        "significant": stored["significant"],
        "missing": stored["missing"],
    }


class Limits(_Folder):
    """Limits with their table and plot, as `lightcone.find` returns them; `Limits(FOLDER)` opens a folder."""

    def __init__(self, path: str | os.PathLike[str]) -> None:
        """Opens a result folder of `find`."""
        super().__init__(path, "answers.json")
        try:
            kept: dict[str, Any] = json.loads((self.path / "answers.json").read_text(encoding="utf-8"))
        except (FileNotFoundError, NotADirectoryError):
            raise InputError(f"{self.path} holds no limits: it has no answers.json") from None
        _refuse_later(self.path, kept, 1)
        self.question: str = kept["question"]
        """The search question, as text."""
        self.places: list[dict[str, Any]] = kept["places"]
        """The result for every arm and every value of `along`."""
        self._show({**kept, "figures": ["optimum" if "optimum" in self.plots else "limits"]})

    def __repr__(self) -> str:
        """The answer, the question and one line per result."""
        found = (f"{', '.join([place['arm'], *place['values']])}: {place['told']}" for place in self.places)
        return "\n".join(filter(None, [self.sentence, self.question, *found, self.model_error]))

    def _repr_html_(self) -> str:
        rows = [[", ".join([place["arm"], *place["values"]]), place["told"]] for place in self.places]
        return self._html(self.sentence or self.question, [["search", "result"], *rows])


class Sweep(_Folder):
    """A sweep with its tables, as `lightcone.sweep` returns it; `Sweep("results/sweeps/NAME")` opens a folder."""

    def __init__(self, path: str | os.PathLike[str]) -> None:
        """Opens the folder of a sweep whose runs were merged."""
        super().__init__(path, "runs.parquet", "summary.json")
        if not (self.path / "points.parquet").is_file():
            raise InputError(f"{self.path} has no merged sweep; `lightcone sweep merge` makes the tables")
        summary = self.path / "summary.json"
        self._show(json.loads(summary.read_text(encoding="utf-8"))["shown"] if summary.is_file() else {})

    def __repr__(self) -> str:
        """The sweep's path, its answer and its warnings."""
        return "\n".join(filter(None, [f"<Sweep {self.path}>", self.sentence, *self._reserves()]))

    def _repr_html_(self) -> str:
        return self._html(self.sentence or f"Sweep {self.path}", [])
