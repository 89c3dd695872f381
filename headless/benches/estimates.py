"""Compares the estimates of `lightcone check` with the CPU time and peak memory of the runs. Linux only.

Each scenario runs with all its arms and one seed, without probes, on one thread. The exit code is 1 if an estimate is
off by more than a factor of three. `check` times short trial runs by the wall clock, so use an idle machine.
The speed of a virtual machine can halve for seconds, so the median of five estimates around the run is compared.

With `--keep`, each scenario runs as a user would run it, and its output and results are kept for other checks.
If that takes further seeds or probes, the cost without them lies between the cost until the last arm ends and that of
the whole run. The table then has the former, and the scenario runs again only if the estimate misses one of the two.
"""

import argparse
import json
import os
import queue
import re
import subprocess
import tempfile
import time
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
SAMPLE_EVERY_S = 0.1
# A run from the cache would measure nothing.
os.environ["LIGHTCONE_CACHE"] = "off"


@dataclass(frozen=True)
class Cost:
    """The time and the memory of a scenario."""

    cpu_s: float
    peak_mib: float

    def ratios(self, measured: "Cost") -> tuple[float, float]:
        """The estimated time and memory relative to the measured ones."""
        # `check` prints no time below a second.
        return self.cpu_s / max(measured.cpu_s, 1), self.peak_mib / measured.peak_mib

    def is_close_to(self, measured: "Cost") -> bool:
        """Whether this estimate's time and memory are both close enough."""
        return all(1 / FACTOR <= ratio <= FACTOR for ratio in self.ratios(measured))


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
    memory, memory_unit, duration, time_unit = found.groups()
    count = 1 if duration == "a" else int(duration.replace(",", ""))
    return Cost(count * SECONDS[time_unit], float(memory) * MIB[memory_unit])


def cost_so_far(process: int) -> Cost | None:
    """What a process has cost, unless it has ended."""
    ticks = Path(f"/proc/{process}/stat").read_text(encoding="utf-8").rpartition(")")[2].split()[11:13]
    peak = re.search(r"VmHWM:\s+(\d+) kB", Path(f"/proc/{process}/status").read_text(encoding="utf-8"))
    return Cost(sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK"), int(peak[1]) / 1024) if peak else None


def run(program: Path, arguments: Sequence[str], out: Path, core: int) -> list[tuple[float, Cost]]:
    """What `run` has cost on one thread after so many seconds, and last in all. Its output is written to `OUT.txt`."""
    command = [str(program), "run", *arguments, "--quiet", "--threads", "1", "--out", str(out)]
    costs, started_s = [], time.monotonic()
    with Path(f"{out}.txt").open("w", encoding="utf-8") as printed:
        process = subprocess.Popen(on_core(core, command), stdout=printed)
        while cost := cost_so_far(process.pid):
            costs.append((time.monotonic() - started_s, cost))
            time.sleep(SAMPLE_EVERY_S)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode != 0:
        raise SystemExit(f"failed: {' '.join(command)}")
    return [*costs, (time.monotonic() - started_s, Cost(usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024))]


def measure(program: Path, scenario: Sequence[str], core: int) -> Cost:
    """What one seed of all arms takes."""
    with tempfile.TemporaryDirectory() as folder:
        return run(program, [*scenario, "--no-probes", "--replications", "1"], Path(folder, "out"), core)[-1][1]


def bounds(program: Path, scenario: Sequence[str], kept: Path, core: int) -> list[Cost]:
    """The same from a whole run: itself, a lower and an upper bound, or nothing."""
    costs = run(program, scenario, kept, core)
    whole = costs[-1][1]
    if FURTHER_RUNS not in Path(f"{kept}.txt").read_text(encoding="utf-8"):
        return [whole]
    arms = json.loads((kept / "manifest.json").read_text(encoding="utf-8"))["arms"]
    early = [cost for at_s, cost in costs if at_s <= sum(arm["wall_seconds"] for arm in arms)]
    # A base without arms keeps its blocks only for the probes, so its memory is no lower bound.
    return [early[-1], whole] if early and len(arms) > 1 else []


def compare(name: str, expected: Cost, measured: Cost) -> bool:
    """Prints a row of the table, and returns whether both estimates are close enough."""
    (of_time, of_memory), is_close = expected.ratios(measured), expected.is_close_to(measured)
    print(
        f"{name:<34}{expected.cpu_s:>12,.0f}{measured.cpu_s:>12,.1f}{of_time:>7.2f}"
        f"{expected.peak_mib:>15,.0f}{measured.peak_mib:>14,.0f}{of_memory:>7.2f}{'' if is_close else '  miss'}",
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
            costs = bounds(arguments.program, scenario, kept, core) if kept else []
            costs = costs or [measure(arguments.program, scenario, core)]
            estimates += [estimate(arguments.program, scenario, core) for _ in range(2)]
            ordered = sorted((cost for cost in estimates if cost), key=lambda cost: cost.cpu_s)
            expected = ordered[len(ordered) // 2]
            if len(costs) > 1 and not all(expected.is_close_to(cost) for cost in costs):
                costs = [measure(arguments.program, scenario, core)]
            return not compare(name, expected, costs[0])
        finally:
            idle.put(core)

    with ThreadPoolExecutor(len(cores)) as pool:
        misses = [name for name, missed in zip(names, pool.map(is_missed, names), strict=True) if missed]
    if misses:
        raise SystemExit(f"off by more than a factor of {FACTOR}: {', '.join(misses)}")


if __name__ == "__main__":
    main()
