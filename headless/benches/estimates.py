"""Compares the estimates of `lightcone check` with the CPU time and peak memory of the runs. Linux only.

Each scenario runs with all its arms and one seed, without probes, on one thread. The exit code is 1 if an estimate is
off by more than a factor of three. `check` times short trial runs by the wall clock, so use an idle machine.
The speed of a virtual machine can halve for seconds, so the median of five estimates around the run is compared.

With `--keep`, each scenario runs as a user would run it, and its output and results are kept for other checks.
Only if that took further seeds or probes is it run a second time without them.
"""

import argparse
import os
import queue
import re
import subprocess
import tempfile
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

SCENARIOS = Path(__file__).resolve().parents[2] / "scenarios"
FACTOR = 3
COST = re.compile(r"on 1 thread of this machine: .* events, ([\d.]+) (MiB|GiB) of memory, (a|[\d,]+) (\w+)$", re.M)
MIB = {"MiB": 1, "GiB": 1024}
SECONDS = {"second": 1, "s": 1, "min": 60, "h": 3600}
FURTHER_RUNS = "more for further seeds and probes"
NO_DATA = "LIGHTCONE_DATA is not set"


@dataclass(frozen=True)
class Cost:
    """The time and the memory of a scenario."""

    cpu_s: float
    peak_mib: float


def on_core(core: int, command: Sequence[str]) -> list[str]:
    """A command that is confined to one core, because `check` assumes a thread for each."""
    return ["taskset", "--cpu-list", str(core), *command]


def estimate(program: Path, scenario: Sequence[str], core: int) -> Cost | None:
    """What `check` expects, or None if the scenario needs recorded data that are missing."""
    command = [str(program), "check", *scenario]
    done = subprocess.run(on_core(core, command), capture_output=True, text=True, check=False)
    if NO_DATA in done.stderr:
        return None
    found = COST.search(done.stdout)
    if done.returncode != 0 or not found:
        raise SystemExit(f"no estimate from: {' '.join(command)}\n{done.stderr}")
    memory, memory_unit, time, time_unit = found.groups()
    count = 1 if time == "a" else int(time.replace(",", ""))
    return Cost(count * SECONDS[time_unit], float(memory) * MIB[memory_unit])


def run(program: Path, arguments: Sequence[str], out: Path, core: int) -> Cost:
    """What `run` takes on one thread. Its output is written beside the results, to `OUT.txt`."""
    command = [str(program), "run", *arguments, "--quiet", "--threads", "1", "--out", str(out)]
    with Path(f"{out}.txt").open("w", encoding="utf-8") as printed:
        process = subprocess.Popen(on_core(core, command), stdout=printed)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode != 0:
        raise SystemExit(f"failed: {' '.join(command)}")
    return Cost(usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024)


def measure(program: Path, scenario: Sequence[str], kept: Path | None, core: int) -> Cost:
    """What one seed of all arms takes."""
    if kept:
        cost = run(program, scenario, kept, core)
        if FURTHER_RUNS not in Path(f"{kept}.txt").read_text(encoding="utf-8"):
            return cost
    with tempfile.TemporaryDirectory() as folder:
        return run(program, [*scenario, "--no-probes", "--replications", "1"], Path(folder, "out"), core)


def compare(name: str, expected: Cost, measured: Cost) -> bool:
    """Prints a row of the table, and returns whether both estimates are close enough."""
    # `check` prints no time below a second.
    time = expected.cpu_s / max(measured.cpu_s, 1)
    memory = expected.peak_mib / measured.peak_mib
    is_close = all(1 / FACTOR <= ratio <= FACTOR for ratio in (time, memory))
    print(
        f"{name:<34}{expected.cpu_s:>12,.0f}{measured.cpu_s:>12,.1f}{time:>7.2f}"
        f"{expected.peak_mib:>15,.0f}{measured.peak_mib:>14,.0f}{memory:>7.2f}{'' if is_close else '  miss'}",
        flush=True,
    )
    return is_close


def main() -> None:
    """Compares the scenarios that the command line names."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, metavar="LIGHTCONE", help="the program, best a release build")
    parser.add_argument("names", nargs="*", metavar="NAME", help="scenarios or their files; by default all shipped")
    parser.add_argument("--set", action="append", default=[], metavar="PATH=VALUE", help="change each scenario")
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="keep the output and results of whole runs here")
    parser.add_argument("--jobs", type=int, default=1, help="scenarios at a time, each on a core of its own")
    arguments = parser.parse_args()
    names = arguments.names or sorted(file.stem for file in SCENARIOS.glob("*.ron"))
    changes = [word for change in arguments.set for word in ("--set", change)]
    print(
        f"{'scenario':<34}{'estimated s':>12}{'measured s':>12}{'ratio':>7}"
        f"{'estimated MiB':>15}{'measured MiB':>14}{'ratio':>7}"
    )
    cores = sorted(os.sched_getaffinity(0))[: arguments.jobs]
    idle: queue.SimpleQueue[int] = queue.SimpleQueue()
    for core in cores:
        idle.put(core)

    def is_missed(name: str) -> bool:
        shipped = SCENARIOS / f"{name}.ron"
        scenario = [str(shipped) if shipped.is_file() else name, *changes]
        core = idle.get()
        try:
            estimates = [estimate(arguments.program, scenario, core) for _ in range(3)]
            if None in estimates:
                print(f"{name:<34}skipped: {NO_DATA}")
                return False
            kept = arguments.keep and arguments.keep / Path(name).stem
            measured = measure(arguments.program, scenario, kept, core)
            estimates += [estimate(arguments.program, scenario, core) for _ in range(2)]
            ordered = sorted((cost for cost in estimates if cost), key=lambda cost: cost.cpu_s)
            return not compare(name, ordered[len(ordered) // 2], measured)
        finally:
            idle.put(core)

    with ThreadPoolExecutor(len(cores)) as pool:
        misses = [name for name, missed in zip(names, pool.map(is_missed, names), strict=True) if missed]
    if misses:
        raise SystemExit(f"off by more than a factor of {FACTOR}: {', '.join(misses)}")


if __name__ == "__main__":
    main()
