"""Counts the instructions of five small runs with Valgrind, and fails if one has moved away from its baseline.

Counts do not depend on the machine's load, but on the compiler, so the baseline names that.
"""

import argparse
import re
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from whole_runs import HERE, run_command

BASELINE = HERE / "instructions.txt"
GROWTH_MAX = 1.03
# A baseline that is far too high would hide later growth.
SHRINKAGE_MAX = 0.9
FEW_ACCOUNTS = "workload.accounts=500"
RUNS = {
    "quickstart": [
        "nodes.count=150",
        "run.blocks=3",
        "run.warm_up=1",
        'workload.rate="50 tx/s"',
        'chain.gas_limit="120 Mgas"',
        FEW_ACCOUNTS,
        "compare=[]",
    ],
    "mainnet": [
        "nodes.count=100",
        "run.blocks=2",
        "run.warm_up=0",
        'workload=Users(rate: "2 tx/s", mix: None, compute_iterations: None)',
        FEW_ACCOUNTS,
    ],
    "columns": ["nodes.count=100", "run.blocks=1", "workload=Empty"],
    "rollups": [
        "nodes.count=30",
        "run.blocks=2",
        "run.warm_up=0",
        'rollups.0.demand=(rate: "100 tx/s", accounts: 500, mix: { "mainnet": 1 })',
    ],
    "votes": ["nodes.count=150"],
}


def compiler() -> str:
    """The compiler's release and target."""
    version = subprocess.run(["rustc", "-vV"], capture_output=True, text=True, check=True).stdout
    return " ".join(re.findall(r"^(?:host|release): (.*)$", version, re.MULTILINE))


def count(program: Path, name: str) -> int:
    """The instructions of a run, from its scenario to its report."""
    with tempfile.TemporaryDirectory() as folder:
        counts = Path(folder, "counts")
        valgrind = ["valgrind", "--quiet", "--tool=cachegrind", "--cache-sim=no", f"--cachegrind-out-file={counts}"]
        command = [*valgrind, *run_command(program, name, 1, RUNS[name]), "--replications", "1", "--no-probes"]
        ended = subprocess.run([*command, "--out", f"{folder}/out"], capture_output=True, text=True)
        if ended.returncode != 0:
            raise SystemExit(f"`{name}` failed:\n{ended.stderr}")
        return int(counts.read_text().rsplit("summary:", 1)[1].split()[0])


def main() -> None:
    """Compares the counts with the baseline, or writes it."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="`lightcone` as the tests build it with CI=true")
    parser.add_argument("--write", action="store_true", help="makes the counts the new baseline")
    arguments = parser.parse_args()
    head, *rows = [compiler()] if arguments.write else BASELINE.read_text().splitlines()
    if head != compiler():
        print(f"skipped: the baseline of instructions is for {head}, and this is {compiler()}")
        return
    with ThreadPoolExecutor(2) as pool:
        counts = dict(zip(RUNS, pool.map(lambda name: count(arguments.program, name), RUNS), strict=True))
    if arguments.write:
        BASELINE.write_text("".join(f"{line}\n" for line in [head, *(f"{name} {own}" for name, own in counts.items())]))
        return
    baseline = {name: int(own) for name, own in map(str.split, rows)}
    ratios = {name: own / baseline[name] for name, own in counts.items()}
    for name, ratio in ratios.items():
        print(f"{name:12}{counts[name]:>16,} instructions, {ratio:.3f} of the baseline")
    if moved := [name for name, ratio in ratios.items() if not SHRINKAGE_MAX <= ratio <= GROWTH_MAX]:
        raise SystemExit(
            f"The instructions of {', '.join(moved)} have changed. If that is intended, commit a new baseline:\n"
            f"  python3 headless/benches/instructions.py {arguments.program} --write"
        )


if __name__ == "__main__":
    main()
