"""Prints the cost of typical work as ratios to that of an earlier release. Linux only, and best on an idle machine.

The two programs run in turn, and a ratio is the median over these rounds. Each runs its own presets, so the later one
simulates more, such as hosts and the state trie.
"""

import argparse
import os
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from whole_runs import FIXED_STATE, ROOT, TARGET, baseline, build, cores, cost, memory, run

RELEASE = "d97e6862"
TOLERANCE = "network.sharing_tolerance"
SEARCH = ["find", "chain.gas_limit", "how-fast", "--until", "accepted_p95 <= 4 s", "--set", "compare=[]", "--jobs", "1"]


def command_s(program: Path, *words: str) -> float:
    """The CPU time of a command."""
    with tempfile.TemporaryDirectory() as folder:
        return cost([str(program), *words, "--quiet", "--out", f"{folder}/out"]).cpu_s


def quickstart_s(program: Path, *words: str) -> float:
    """The CPU time of the quickstart with its arms and probes, at one size for every release."""
    size = ["nodes.count=300", "run.warm_up=2", "workload.rate=100 tx/s", "chain.gas_limit=30 Mgas"]
    changes = [word for change in size for word in ("--set", change)]
    return command_s(program, "run", "quickstart", "--threads", "1", "--replications", "8", *changes, *words)


def slot_s(program: Path) -> float:
    """The CPU time of a further slot of `mainnet`."""
    short, long = (run(program, "mainnet", 1, [f"run.blocks={slots}"]).cpu_s for slots in (4, 36))
    return (long - short) / 32


def search_s(program: Path) -> float:
    """The CPU time of a search, without the range over network models that later releases add."""
    usage = subprocess.run([program, "find", "--help"], capture_output=True, text=True, check=True).stdout
    return command_s(program, *SEARCH, *["--no-network-models"] * ("--no-network-models" in usage))


def columns_s(program: Path) -> float:
    """The CPU time of many columns, with the approximations that a program offers for them."""
    has_tolerance = subprocess.run([program, "explain", TOLERANCE], capture_output=True, check=False).returncode == 0
    return run(program, "columns", 1, [f"{TOLERANCE}=0.1", "network.redundant=Counted"] * has_tolerance).cpu_s


CPU_TIMES: dict[str, Callable[[Path], float]] = {
    "quickstart": quickstart_s,
    "exact-quickstart": lambda program: quickstart_s(program, "--set", "network.redundant=Simulated"),
    "slot": slot_s,
    "columns": columns_s,
    "exact-columns": lambda program: run(program, "columns").cpu_s,
    "rollups": lambda program: run(program, "rollups").cpu_s,
    "throughput": lambda program: run(program, "throughput").cpu_s,
    "votes": lambda program: run(program, "votes").cpu_s,
    "search": search_s,
}
BROTLI = "a Brotli sample of 256 KiB instead of 1 MiB"
# What release 0.4.0 does not approximate in these benchmarks.
APPROXIMATIONS = {
    "quickstart": "redundant messages counted",
    "columns": "a sharing tolerance of 0.1 and redundant messages counted",
    "rollups": BROTLI,
    "throughput": BROTLI,
}


def first_rows_s(program: Path) -> float:
    """The time until the quickstart shows the first rows of its answer, on two threads."""
    with tempfile.TemporaryDirectory() as folder:
        command = [str(program), "run", "quickstart", "--threads", "2", "--out", f"{folder}/out"]
        environment, started_s = {**os.environ, "LIGHTCONE_PROGRESS": "json"}, time.monotonic()
        with subprocess.Popen(command, stderr=subprocess.PIPE, text=True, env=environment) as process:
            has_rows = any("So far, from" in line for line in process.stderr or [])
            took_s = time.monotonic() - started_s
            process.kill()
    if not has_rows:
        raise SystemExit("the quickstart showed no rows before its end")
    return took_s


def gui_memory() -> None:
    """Prints the GUI's peak memory for ten times the simulated time."""
    bench = [
        "cargo",
        "bench",
        "--quiet",
        "--workspace",
        "--profile",
        "checked",
        "--bench",
        "soak",
        "--",
        "--minutes",
        "9",
    ]
    for state, words in [("fixed", ["--fixed-state"]), ("growing", [])]:
        lines = subprocess.run([*bench, *words], cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True).stdout
        print(f"the GUI with a {state} state, {lines.splitlines()[-1]}", flush=True)


def executor() -> None:
    """Prints the executor's speed-ups on the blocks in `LIGHTCONE_DATA`."""
    blocks = (
        sorted(Path(os.environ["LIGHTCONE_DATA"], "blocks").glob("*.json.gz")) if "LIGHTCONE_DATA" in os.environ else []
    )
    if not blocks:
        print("skipped: the executor needs blocks in LIGHTCONE_DATA")
        return
    example = ["cargo", "run", "--quiet", "--release", "-p", "parallel-evm", "--example", "compare", "--"]
    options = ["--least", "--passes", "20", "--repeat", "2", "--threads", "2"]
    subprocess.run([*example, *options, *map(str, blocks)], cwd=ROOT, check=True)


def main() -> None:
    """Runs the benchmarks that the command line names."""
    names = [*CPU_TIMES, "threads", "memory", "gui-memory", "rows", "executor"]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help=f"any of {', '.join(names)}; by default all")
    parser.add_argument("--program", type=Path, help="the program to measure; by default, this checkout is built")
    parser.add_argument("--baseline", default=RELEASE, help="a commit or a program; by default, %(default)s")
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    if unknown := set(arguments.names) - set(names):
        parser.error(f"no such benchmark: {', '.join(sorted(unknown))}")
    program, rounds = arguments.program or build(ROOT, TARGET), range(arguments.rounds)
    for name in arguments.names or names:
        if name == "threads":
            cores(program, "rollups", arguments.rounds)
        elif name == "memory":
            memory(program, "day", 3_000, ["nodes.count=100", FIXED_STATE])
        elif name == "gui-memory":
            gui_memory()
        elif name == "executor":
            executor()
        elif name == "rows":
            print(f"first rows of the quickstart: {statistics.median(first_rows_s(program) for _ in rounds):.1f} s")
        else:
            earlier, cpu_s = baseline(arguments.baseline), CPU_TIMES[name]
            # A round of `throughput` takes a quarter of an hour, which averages the host's noise by itself.
            pairs = [(cpu_s(earlier), cpu_s(program)) for _ in (rounds[:1] if name == "throughput" else rounds)]
            ratios = [new / old for old, new in pairs]
            approximation = f" with {APPROXIMATIONS[name]}" if name in APPROXIMATIONS else ""
            print(
                f"`{name}`{approximation}, CPU time relative to the baseline: {statistics.median(ratios):.2f} "
                f"({min(ratios):.2f} to {max(ratios):.2f}); last round {pairs[-1][0]:.2f} s and {pairs[-1][1]:.2f} s",
                flush=True,
            )


if __name__ == "__main__":
    main()
