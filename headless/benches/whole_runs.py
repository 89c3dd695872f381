"""Measures whole runs of `lightcone` and prints the ratios in CONTRIBUTING.md. Linux only.

The programs that are compared run in turn, and a ratio is the median over these rounds.
"""

import argparse
import json
import os
import statistics
import subprocess
import tempfile
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target")).resolve()
RELEASE = "283972c"
# Transfers among few accounts, so that the EVM's state does not grow.
FIXED_STATE = 'workload=Users(rate: "24 tx/s", accounts: 5000, mix: { "transfer": 1 })'
# A run from the cache would measure nothing.
os.environ["LIGHTCONE_CACHE"] = "off"


@dataclass(frozen=True)
class Cost:
    """What a command cost."""

    cpu_s: float
    wall_s: float
    peak_mb: float


@dataclass(frozen=True)
class Run(Cost):
    """What a run cost and gave."""

    events: int
    digest: str

    def __str__(self) -> str:
        """The costs in words."""
        return f"{self.cpu_s:.1f} s of CPU time, {self.wall_s:.1f} s, {self.peak_mb:,.0f} MB, {self.events:,} events"


def cost(command: Sequence[str]) -> Cost:
    """Runs a command, which must succeed."""
    started_s = time.monotonic()
    process = subprocess.Popen(command, stdout=subprocess.DEVNULL)
    _, status, usage = os.wait4(process.pid, 0)
    wall_s = time.monotonic() - started_s
    process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode != 0:
        raise SystemExit(f"failed: {' '.join(command)}")
    return Cost(usage.ru_utime + usage.ru_stime, wall_s, usage.ru_maxrss * 1024 / 1e6)


def run_command(program: Path, scenario: str, threads: int, changes: Sequence[str]) -> list[str]:
    """The command that runs a scenario of this folder, a shipped one or a test's. An earlier commit runs its own."""
    checkout = program.parent.parent.parent
    folders = [checkout / HERE.relative_to(ROOT), HERE, checkout / "scenarios", ROOT / "sim-core/tests/scenarios"]
    file = next((file for folder in folders if (file := folder / f"{scenario}.ron").exists()), scenario)
    command = [str(program), "run", str(file), "--quiet", "--threads", str(threads)]
    return command + [word for change in changes for word in ("--set", change)]


def run(program: Path, scenario: str, threads: int = 1, changes: Sequence[str] = ()) -> Run:
    """Runs one seed of a scenario without probes."""
    command = run_command(program, scenario, threads, changes)
    if "--no-probes" in subprocess.run([program, "run", "--help"], capture_output=True, text=True, check=True).stdout:
        command += ["--no-probes", "--replications", "1"]
    with tempfile.TemporaryDirectory() as folder:
        own = cost([*command, "--out", f"{folder}/out"])
        base = json.loads(Path(folder, "out/manifest.json").read_text())["arms"][0]
    return Run(own.cpu_s, own.wall_s, own.peak_mb, base["events"], base["digest"])


def build(checkout: Path, target: Path) -> Path:
    """Builds the program of a checkout in release mode."""
    command = ["cargo", "build", "--release", "--locked", "--bin", "lightcone", "--target-dir", str(target)]
    subprocess.run(command, cwd=checkout, check=True)
    return target / "release/lightcone"


def build_revision(revision: str) -> Path:
    """Builds the program of an earlier commit, once."""
    checkout = TARGET / f"revision-{revision}"
    if not (checkout / "Cargo.lock").exists():
        checkout.mkdir(parents=True, exist_ok=True)
        archive = subprocess.run(["git", "archive", revision], cwd=ROOT, capture_output=True, check=True).stdout
        subprocess.run(["tar", "-x", "-C", checkout], input=archive, check=True)
    return build(checkout, checkout / "target")


def baseline(given: str) -> Path:
    """A program, or that of a commit."""
    return Path(given) if Path(given).is_file() else build_revision(given)


def report(title: str, pairs: Sequence[tuple[Run, Run]], ratios: Sequence[float]) -> None:
    """Prints the median of the ratios, their range, and the runs of the last round."""
    spread = f" ({min(ratios):.2f} to {max(ratios):.2f} over {len(ratios)} rounds)" if len(ratios) > 1 else ""
    print(f"{title}: {statistics.median(ratios):.2f}{spread}\n  {pairs[-1][0]}\n  {pairs[-1][1]}", flush=True)


def against(program: Path, baseline: Path, scenario: str, rounds: int) -> None:
    """Compares the CPU time of two programs; that of the later one also with redundant messages only counted."""
    modes = ["network.redundant=Simulated", "network.redundant=Counted"]
    runs = [[run(baseline, scenario), *(run(program, scenario, 1, [mode]) for mode in modes)] for _ in range(rounds)]
    for place, name in [(1, "with all messages delivered"), (2, "with redundant messages counted")]:
        pairs = [(own[0], own[place]) for own in runs]
        ratios = [new.cpu_s / old.cpu_s for old, new in pairs]
        report(f"`{scenario}` {name}, CPU time relative to the baseline", pairs, ratios)


def cheaper(program: Path, baseline: Path, scenario: str, rounds: int) -> None:
    """Compares the CPU time of two programs."""
    pairs = [(run(baseline, scenario), run(program, scenario)) for _ in range(rounds)]
    report(f"`{scenario}`, CPU time relative to the baseline", pairs, [new.cpu_s / old.cpu_s for old, new in pairs])


def cores(program: Path, scenario: str, rounds: int) -> None:
    """Compares one thread with two."""
    pairs = [(run(program, scenario, 1), run(program, scenario, 2)) for _ in range(rounds)]
    if len({own.digest for pair in pairs for own in pair}) > 1:
        raise SystemExit("the number of threads changed the digest")
    report(f"`{scenario}`, speed-up on two threads", pairs, [one.wall_s / two.wall_s for one, two in pairs])


def memory(program: Path, scenario: str, slots: int, changes: Sequence[str] = ()) -> None:
    """Compares the peak memory of a run with that of a tenth of its slots."""
    short, long = (run(program, scenario, 1, [*changes, f"run.blocks={own}"]) for own in (slots // 10, slots))
    title = f"`{scenario}`, peak memory of {slots:,} slots relative to {slots // 10:,}"
    report(title, [(short, long)], [long.peak_mb / short.peak_mb])


def main() -> None:
    """Runs the benchmarks that the command line names."""
    names = ["large", "mainnet", "cores", "memory", "day", "rollups", "throughput"]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help=f"any of {', '.join(names)}; by default large, cores and memory")
    parser.add_argument("--program", type=Path, help="the program to measure; by default, this checkout is built")
    parser.add_argument("--baseline", help="a commit or a program; by default, a release")
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    if unknown := set(arguments.names) - set(names):
        parser.error(f"no such benchmark: {', '.join(sorted(unknown))}")
    program = arguments.program or build(ROOT, TARGET)
    for name in arguments.names or ["large", "cores", "memory"]:
        if name == "cores":
            cores(program, "heavy", arguments.rounds)
        elif name == "memory":
            memory(program, "large", 2_000, ["nodes.count=1000", "chain.blobs.others=0", FIXED_STATE])
            memory(program, "day", 3_000, ["nodes.count=100", FIXED_STATE])
        elif name == "day":
            memory(program, "day", 7_200)
        elif name == "rollups":
            cheaper(program, baseline(arguments.baseline or "edf2b83"), name, arguments.rounds)
            cores(program, name, arguments.rounds)
            memory(program, name, 40)
        elif name == "throughput":
            print(f"100,000 tx/s for a minute: {run(program, name)}")
        else:
            release = RELEASE if name == "large" else "edf2b83"
            against(program, baseline(arguments.baseline or release), name, arguments.rounds)


if __name__ == "__main__":
    main()
