"""Times the commands, the Python calls and the GUI's main actions against the runs that each needs. Linux only.

Every step gets a usual input, and one that is ten times as large in each dimension. Its excess is its CPU time beyond
that of its runs. A step whose excess grows by more than ten times with its input grows faster than its work.
"""

import json
import os
import re
import resource
import shlex
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from whole_runs import HERE, ROOT

USUAL = {
    "nodes": 50,
    "blocks": 4,
    "rate": 5,
    "accounts": 5_000,
    "rollups": 1,
    "interventions": 100,
    "rows": 5_000,
    "metrics": 3,
    "arms": 2,
    "seeds": 2,
    "points": 4,
}
CPU_LIMIT_S = 300
# Less than this is mostly the start of a process, so its growth says nothing.
NOTICEABLE_S = 0.05
SEARCH = "network.latency_scale=1x..40x"
UNTIL = "verified_p95 <= 2 s"


@dataclass(frozen=True)
class Step:
    """A command line, and the runs that it needs; `None` if it prints their number."""

    name: str
    command: str
    runs: int | None = 0


@dataclass(frozen=True)
class Timing:
    """What a step cost, and what its runs alone cost."""

    cpu_s: float
    peak_mb: float
    runs_s: float

    @property
    def excess_s(self) -> float:
        """The CPU time beyond that of its runs."""
        return self.cpu_s - self.runs_s


def write_inputs(folder: Path, size: dict[str, int]) -> None:
    """Writes a scenario of this size with its table, and its sweeps."""
    rows = (f"{slot},{300 + slot * 37 % 900}\n" for slot in range(size["rows"]))
    (folder / "slots.csv").write_text("slot,published_ms\n" + "".join(rows))
    changes = ", ".join(
        f'(at: "{1 + at * 40_000 // size["interventions"]} ms", change: {"Restore" if at % 2 else "Kill"}(Node(9)))'
        for at in range(size["interventions"])
    )
    metrics = ", ".join(
        f'(name: "own_{at}", table: "blocks", statistic: Mean, value: "slot + {at}")' for at in range(size["metrics"])
    )
    arms = ", ".join(f'("arm {at}", {{ "network.bandwidth": {2 + at} }})' for at in range(size["arms"]))
    scenario = f"""(version: 2, base: "ideal-ethereum", answer: "verified_p95_ms", nodes: (count: {size["nodes"]}),
  run: (blocks: {size["blocks"]}, warm_up: 1), chain: (publication: (slots: "slots.csv")),
  workload: Users(rate: "{size["rate"]} tx/s", accounts: {size["accounts"]}),
  rollups: [Fleet(count: {size["rollups"]}, followers: 1, proof: Off, demand: (rate: "2 tx/s", accounts: 500))],
  interventions: [{changes}], metrics: [{metrics}], compare: [{arms}])"""
    (folder / "arms.ron").write_text(scenario)
    (folder / "base.ron").write_text(scenario.replace(arms, ""))
    (folder / "old.ron").write_text(scenario.replace('2, base: "ideal-ethereum"', '1, base: "ethereum-2026"'))
    for name, points, seeds in [("sweep", size["points"], size["seeds"]), ("two", 2, 1)]:
        axis = f'(path: "network.latency_scale", from: 1, to: 2, steps: {points})'
        sweep = f'(version: 2, scenario: "base.ron", replications: Fixed({seeds}), axes: [{axis}])'
        (folder / f"{name}.ron").write_text(sweep)


def steps(size: dict[str, int], dimension: str) -> Iterator[Step]:
    """The steps that a dimension can affect, in an order in which each finds the folders that it reads."""
    arms, seeds, points = 1 + size["arms"], size["seeds"], size["points"]
    fixed = f"--replications {seeds} --quiet --threads 1"

    def python(name: str, code: str, runs: int = 0) -> Step:
        return Step(f"Python {name}", shlex.join([sys.executable, "-B", "-c", f"import lightcone; {code}"]), runs)

    if dimension != "points":
        yield Step("check", "lightcone check arms.ron")
        yield Step("upgrade", "lightcone upgrade old.ron")
        yield Step("run", f"lightcone run arms.ron --no-probes --out run {fixed}", arms * seeds)
        yield Step("plot of a run", "lightcone plot run")
        call = f"lightcone.run('arms.ron', replications={seeds}, probes=False, threads=1, quiet=True)"
        yield Step("GUI, a result", "gui-actions result run")
        yield Step("GUI, the form", "gui-actions form arms.ron")
        yield python("run", f"run = {call}; run.warnings; run.plot()", arms * seeds)
    if dimension not in ("points", "arms"):
        yield Step("compare", f"lightcone compare arms.ron arms.ron --arm-b 'arm 0' {fixed}", 2 * seeds)
    if dimension not in ("points", "arms", "seeds"):
        yield Step("export", "lightcone export base.ron --set rollups=[]", 1)
        yield Step("GUI, a live run", "gui-actions live base.ron")
        yield Step("GUI, a map", "gui-actions map base.ron", 9)
        yield Step("diff", "lightcone diff base.ron base.ron", 2)
    if dimension != "arms":
        for action in ["plan", "emit slurm", "run", "status", "merge", "report"]:
            options, runs = ("--quiet --threads 1", points * seeds) if action == "run" else ("", 0)
            yield Step(f"sweep {action}", f"lightcone sweep {action} sweep.ron --out sweep {options}", runs)
        yield Step("plot of a sweep", "lightcone plot sweep")
        yield Step("GUI, a sweep", "gui-actions sweep sweep")
        yield python("sweep, resumed", "lightcone.sweep('sweep.ron', out='sweep', quiet=True).plot()")
    # These make dozens of runs, whose cost the other dimensions would multiply.
    if dimension in ("usual", "rows", "interventions", "metrics"):
        yield Step("find", f"lightcone find {SEARCH} base.ron --until '{UNTIL}' --out find {fixed}", None)
        call = f"lightcone.find('{SEARCH}', 'base.ron', until='{UNTIL}', replications={seeds}, out='find', quiet=True)"
        yield python("find, resumed", call)
        yield Step("sensitivity", f"lightcone sensitivity base.ron {fixed}", None)
    if dimension == "usual":
        for words in ["list", "schema", "explain gas", "new new.ron", "link quickstart", "completions bash"]:
            yield Step(words.split()[0], f"lightcone {words}")
        if "LIGHTCONE_DATA" in os.environ:
            block = shlex.quote(str(Path(os.environ["LIGHTCONE_DATA"], "blocks", "19426587.json.gz").resolve()))
            yield Step("exec", f"lightcone exec {block} --threads 1")


def timed(step: Step, folder: Path, run_s: float) -> Timing:
    """Runs a step, which must succeed within the limit, given the CPU time of one run."""

    def limit() -> None:
        resource.setrlimit(resource.RLIMIT_CPU, (CPU_LIMIT_S, CPU_LIMIT_S))

    with tempfile.TemporaryFile("w+") as output:
        words = shlex.split(step.command)
        process = subprocess.Popen(words, cwd=folder, stdout=output, stderr=output, preexec_fn=limit)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        output.seek(0)
        printed = output.read()
    if process.returncode != 0:
        raise SystemExit(f"failed, or took over {CPU_LIMIT_S} s: {step.command}\n{printed[-2_000:]}")
    runs = int(re.findall(r"(\d+) runs? made", printed)[-1]) if step.runs is None else step.runs
    return Timing(usage.ru_utime + usage.ru_stime, usage.ru_maxrss * 1024 / 1e6, runs * run_s)


def measure(dimension: str) -> dict[str, Timing]:
    """The timings of the steps, with ten times the usual size in this dimension."""
    size = {name: usual * (10 if name == dimension else 1) for name, usual in USUAL.items()}
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        write_inputs(folder, size)
        # A shard writes no report. The difference leaves out what the runs of one process share.
        shard = "lightcone sweep run two.ron --shard 1/2 --threads 1 --quiet --replications {0} --out two-{0}"
        one_s, eleven_s = (timed(Step("", shard.format(seeds)), folder, 0).cpu_s for seeds in (1, 11))
        return {step.name: timed(step, folder, max(eleven_s - one_s, 0) / 10) for step in steps(size, dimension)}


def gui_actions() -> Path:
    """Builds the program that acts in the GUI. It has the profile of the tests, which spares a build of the GUI."""
    build = ["cargo", "build", "--workspace", "--profile", "checked", "--bench", "actions", "--message-format", "json"]
    lines = subprocess.run(build, cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()
    built = (json.loads(line) for line in lines)
    return next(Path(made["executable"]) for made in built if made.get("target", {}).get("name") == "actions")


def report(program: Path) -> None:
    """Measures every dimension, and prints one table with the worst step first."""
    with tempfile.TemporaryDirectory() as programs:
        Path(programs, "lightcone").symlink_to(program)
        Path(programs, "gui-actions").symlink_to(gui_actions())
        os.environ["PATH"] = os.pathsep.join([programs, os.environ["PATH"]])
        os.environ["PYTHONPATH"] = str(HERE.parent / "python")
        timings = {dimension: measure(dimension) for dimension in ["usual", *USUAL]}
    rows = [(step, dimension, timing) for dimension, own in timings.items() for step, timing in own.items()]
    print(f"{'step':22}{'ten times the':15}{'CPU s':>8}{'runs s':>8}{'excess s':>10}{'growth':>8}{'peak MB':>9}")
    for step, dimension, timing in sorted(rows, key=lambda row: -row[2].excess_s):
        growth = max(timing.excess_s, NOTICEABLE_S) / max(timings["usual"][step].excess_s, NOTICEABLE_S)
        figures = f"{timing.cpu_s:8.2f}{timing.runs_s:8.2f}{timing.excess_s:10.2f}{growth:8.1f}{timing.peak_mb:9.0f}"
        print(f"{step:22}{dimension.replace('usual', ''):15}{figures}")
