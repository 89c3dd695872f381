"""Lightcone from Python: run a scenario or a sweep with changes, get its tables and plots.

    import lightcone

    run = lightcone.run("quickstart", set={"nodes.count": 300})
    run.sentence         # the answer
    run.estimates()      # means over the seeds with confidence intervals, as a polars or pandas frame
    run.table("blocks")  # a table of the first seed
    run.plot()           # the report's first figure, shown in a notebook

This package calls the bundled `lightcone` command and produces the same result folders.
"""

from importlib import metadata

from ._command import InputError, LightconeError, RunError
from ._notation import Value
from ._results import Caveat, Limits, Plot, Run, Sweep
from ._run import find, run, sweep

try:
    __version__ = metadata.version("lightcone-sim")
except metadata.PackageNotFoundError:  # imported from its source folder
    __version__ = "0+unknown"
__all__ = [
    "Caveat",
    "InputError",
    "LightconeError",
    "Limits",
    "Plot",
    "Run",
    "RunError",
    "Sweep",
    "Value",
    "find",
    "run",
    "sweep",
]
