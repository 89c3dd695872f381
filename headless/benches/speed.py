"""Prints every figure on the speed of the product. Linux only, and best on an idle machine.

Against an earlier release, the two programs run in turn, and a ratio is the median over these rounds. Each runs its own
presets and scenarios, so the later one may simulate more.
"""

import argparse
import contextlib
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import surface
from whole_runs import FIXED_STATE, HERE, ROOT, TARGET, Cost, baseline, build, cores, cost, memory, run

RELEASE = "000d4c03"
DATA = Path(os.environ["LIGHTCONE_DATA"]).resolve() if "LIGHTCONE_DATA" in os.environ else None
ONE_RUN = ["--no-probes", "--replications", "1", "--threads", "1", "--quiet"]


def command(program: Path, *words: str) -> Cost:
    """The cost of a command that writes a folder."""
    with tempfile.TemporaryDirectory() as folder:
        return cost([str(program), *words, "--quiet", "--threads", "1", "--out", f"{folder}/out"])


def quickstart_s(program: Path) -> float:
    """The CPU time of the quickstart with its arms and probes, at one size for every release."""
    size = ["nodes.count=300", "run.warm_up=2", "workload.rate=100 tx/s", "chain.gas_limit=30 Mgas"]
    changes = [word for change in size for word in ("--set", change)]
    return command(program, "run", "quickstart", "--replications", "8", "--probes", *changes).cpu_s


def slot_s(program: Path) -> float:
    """The CPU time of a further slot of `mainnet`."""
    short, long = (run(program, "mainnet", 1, [f"run.blocks={slots}"]).cpu_s for slots in (4, 36))
    return (long - short) / 32


def search_s(program: Path) -> float:
    """The CPU time of a search of the gas limit with its defaults, whose users overload the chain."""
    scenario = str(HERE / "gas-limit.ron")
    return command(program, "find", "chain.gas_limit", scenario, "--until", "missed_votes <= 1 %").cpu_s


def scenario_s(name: str, *changes: str) -> Callable[[Path], float]:
    """The CPU time of one seed of a scenario with its arms."""
    return lambda program: run(program, name, 1, changes).cpu_s


CPU_TIMES: dict[str, Callable[[Path], float]] = {
    "quickstart": quickstart_s,
    "slot": slot_s,
    **{name: scenario_s(name) for name in ["columns", "rollups", "arbitrum", "votes"]},
    **{name: scenario_s(name, "run.blocks=6") for name in ["shorter-slots", "gas-limit-after-glamsterdam"]},
    "search": search_s,
}
# A round of these takes minutes, which averages the host's noise by itself.
LONG = ["shorter-slots", "gas-limit-after-glamsterdam", "search"]


def against(name: str, program: Path, earlier: Path, rounds: int) -> None:
    """Prints the ratio of the CPU times of two programs."""
    pairs = [(CPU_TIMES[name](earlier), CPU_TIMES[name](program)) for _ in range(1 if name in LONG else rounds)]
    ratios = [new / old for old, new in pairs]
    print(
        f"`{name}`, CPU time relative to the baseline: {statistics.median(ratios):.2f} "
        f"({min(ratios):.2f} to {max(ratios):.2f}); last round {pairs[-1][0]:.2f} s and {pairs[-1][1]:.2f} s"
    )


def diff(program: Path) -> None:
    """Prints the CPU time of `diff` relative to that of one run, for equal runs and for those that diverge late."""
    for blocks in (20, 200):
        changes = ["compare=[]", "nodes.count=300", f"run.blocks={blocks}"]
        words = [word for change in changes for word in ("--set", change)]
        late = f'[("late", {{ "interventions": [(at: "{blocks * 400} s", change: Latency(2))] }})]'
        run_s = run(program, "bitcoin", 1, changes).cpu_s
        for name, arm in [("equal", []), ("diverging", ["--set", f"compare={late}", "--arm-b", "late"])]:
            both = [str(program), "diff", "bitcoin", "bitcoin", *words, *arm]
            print(f"`diff` of {blocks} blocks, {name}, relative to one run: {cost(both).cpu_s / run_s:.1f}")


@contextlib.contextmanager
def stress_inputs(data: Path) -> Iterator[None]:
    """Works in a copy of the recorded inputs with large tables and many interventions."""
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        shutil.copytree(data / "faults" / RELEASE / "stress", ".", dirs_exist_ok=True)
        subprocess.run([sys.executable, "large.py"], check=True)
        yield


def stress(program: Path) -> None:
    """Prints the costs of many pairs, large tables and many interventions."""
    if DATA is None:
        print("skipped: these inputs are in LIGHTCONE_DATA")
        return
    with stress_inputs(DATA):
        compare = ["compare", "busy.ron", "busy.ron", "--arm-b", "2x bandwidth", "--replications"]
        few_mb, many_mb = (command(program, *compare, pairs).peak_mb for pairs in ("3", "90"))
        print(f"memory of `compare` for 90 pairs, relative to 3: {many_mb / few_mb:.2f}")
        print(f"`sweep plan` with 20,000 nodes: {cost([str(program), 'sweep', 'plan', 'crawl-sweep.ron']).cpu_s:.2f} s")
        for action in ["plan", "run", "status", "report"]:
            cpu_s = cost([str(program), "sweep", action, "ten-days-sweep.ron"]).cpu_s
            print(f"`sweep {action}` with 72,000 slots: {cpu_s:.2f} s")
        for name in ["outages-2000", "speeds-300"]:
            print(f"`{name}`: {cost([str(program), 'run', f'{name}.ron', *ONE_RUN]).cpu_s:.2f} s")


def first_rows(program: Path) -> None:
    """Prints the time until the quickstart shows the first rows of its answer, on two threads."""
    with tempfile.TemporaryDirectory() as folder:
        words = [str(program), "run", "quickstart", "--threads", "2", "--out", f"{folder}/out"]
        environment, started_s = {**os.environ, "LIGHTCONE_PROGRESS": "json"}, time.monotonic()
        with subprocess.Popen(words, stderr=subprocess.PIPE, text=True, env=environment) as process:
            has_rows = any("So far, from" in line for line in process.stderr or [])
            took_s = time.monotonic() - started_s
            process.kill()
    if not has_rows:
        raise SystemExit("the quickstart showed no rows before its end")
    print(f"first rows of the quickstart: {took_s:.1f} s")


def estimates(program: Path) -> None:
    """Prints the estimates of `check` beside the costs of the shipped scenarios. A miss is only reported."""
    subprocess.run([sys.executable, HERE / "estimates.py", program], check=False)


def gui_memory() -> None:
    """Prints the GUI's peak memory for ten times the simulated time."""
    bench = ["cargo", "bench", "--quiet", "--workspace", "--profile", "checked", "--bench", "soak"]
    for state, words in [("fixed", ["--fixed-state"]), ("growing", [])]:
        soak = [*bench, "--", "--minutes", "9", *words]
        lines = subprocess.run(soak, cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True).stdout
        print(f"the GUI with a {state} state, {lines.splitlines()[-1]}")


def executor() -> None:
    """Prints the executor's speed-ups on the blocks in `LIGHTCONE_DATA`."""
    if DATA is None:
        print("skipped: the executor needs blocks in LIGHTCONE_DATA")
        return
    example = ["cargo", "run", "--quiet", "--release", "-p", "parallel-evm", "--example", "compare", "--"]
    options = ["--least", "--passes", "5", "--repeat", "2", "--threads", "2"]
    subprocess.run([*example, *options, *sorted((DATA / "blocks").glob("*.json.gz"))], cwd=ROOT, check=True)


OTHERS: dict[str, Callable[[Path], None]] = {
    "surface": surface.report,
    "diff": diff,
    "stress": stress,
    "rows": first_rows,
    "threads": lambda program: cores(program, "rollups", 3),
    "memory": lambda program: memory(program, "day", 3_000, ["nodes.count=100", FIXED_STATE]),
    "gui-memory": lambda _: gui_memory(),
    "executor": lambda _: executor(),
    "estimates": estimates,
}


def main() -> None:
    """Runs the benchmarks that the command line names."""
    names = [*OTHERS, *CPU_TIMES]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help=f"any of {', '.join(names)}; by default all")
    parser.add_argument("--program", type=Path, help="the program to measure; by default, this checkout is built")
    parser.add_argument("--baseline", default=RELEASE, help="a commit or a program; by default, %(default)s")
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    if unknown := set(arguments.names) - set(names):
        parser.error(f"no such benchmark: {', '.join(sorted(unknown))}")
    program = (arguments.program or build(ROOT, TARGET)).resolve()
    for name in arguments.names or names:
        if name in OTHERS:
            OTHERS[name](program)
        else:
            against(name, program, baseline(arguments.baseline), arguments.rounds)
        sys.stdout.flush()


if __name__ == "__main__":
    main()
