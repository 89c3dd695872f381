"""Folders of earlier releases, and a script that follows the manual, from `$LIGHTCONE_DATA/compat`."""

import json
import os
import runpy
import shutil
from pathlib import Path

import lightcone
import polars
import pytest

RELEASES = ["283972c", "edf2b83", "d97e6862", "000d4c03"]


@pytest.fixture
def compat(capsys: pytest.CaptureFixture[str]) -> Path:
    data = os.environ.get("LIGHTCONE_DATA")
    if data is None or not all(Path(data, "compat", release).is_dir() for release in RELEASES):
        reason = "no folders of releases in LIGHTCONE_DATA/compat"
        with capsys.disabled():
            print(f"skipped: {reason}")
        pytest.skip(reason)
    return Path(data, "compat").resolve()


def test_a_script_that_follows_the_manual_runs_unchanged(
    compat: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    runpy.run_path(str(compat / "000d4c03/script.py"))
    assert capsys.readouterr().out.endswith("fine\n")


@pytest.mark.parametrize(
    "name",
    [
        "results/quickstart",
        "results/bridges",
        "283972c/results/slot",
        "edf2b83/results/mainnet",
        "edf2b83/results/rollups",
        "d97e6862/results/economy",
        "d97e6862/results/voting",
        "000d4c03/results/economy",
        "000d4c03/results/hosts",
    ],
)
def test_stored_runs_keep_their_values(compat: Path, name: str) -> None:
    run = lightcone.Run(compat / name)
    summary = json.loads((compat / name / "summary.json").read_text(encoding="utf-8"))
    assert run.summary == summary
    assert run.arms == [arm["name"] for arm in summary["arms"]]
    for arm in summary["arms"]:
        blocks = run.table("blocks", "polars").filter(polars.col("measured"), arm=arm["name"])
        assert blocks["canonical"].sum() == arm["blocks_canonical"]


def test_stored_sweeps_and_limits_keep_their_values(compat: Path) -> None:
    assert lightcone.Sweep(compat / "sweep").table("runs", "polars").height == 40
    runs = lightcone.Sweep(compat / "283972c/sweep").table("runs", "polars")
    assert runs.filter(key="55b0ffb572bd8d8719cb95c98cabd65a")["events"].item() == 39_401
    limits = lightcone.Limits(compat / "283972c/find/answers/consensus.payload-07a43059")
    assert limits.table("limits", "polars")["limit_B"].item() == pytest.approx(1.59e6, abs=5e3)


def test_the_sweep_and_the_optimum_of_the_third_release_keep_their_values(compat: Path) -> None:
    runs = lightcone.Sweep(compat / "edf2b83/sweep").table("runs", "polars")
    assert runs.height == 8
    run = runs.filter(key="0ce5450d26668d74e1c7a37b2078b8ed")
    assert (run["events"].item(), run["action_cost_gwei"].item()) == (32_785, 558475.2680426991)
    limits = lightcone.Limits(compat / "edf2b83/find/answers/rollups.0.count-faca1ef1")
    best = limits.table("limits", "polars")
    assert (best["best"].item(), best["action_cost_gwei"].item()) == (5, pytest.approx(536714.655598))
    assert limits.table("values", "polars")["value"].to_list() == [2, 3, 4, 5]


def test_the_sweep_and_the_limit_of_the_fourth_release_keep_their_values(compat: Path) -> None:
    sweep = compat / "d97e6862/sweep"
    runs, stored = lightcone.Sweep(sweep).table("runs", "polars"), polars.read_parquet(sweep / "runs.parquet")
    assert runs.height == 8
    assert runs["full_share"].null_count() == 0
    assert runs.select(stored.columns).equals(stored)
    limits = lightcone.Limits(compat / "d97e6862/find/answers/network.latency_scale-f03cb370")
    assert limits.table("limits", "polars")["limit_x"].item() == pytest.approx(6.46, abs=0.005)


def test_the_sweep_and_the_limit_of_the_fifth_release_keep_their_values(compat: Path) -> None:
    sweep = compat / "000d4c03/sweep"
    runs, stored = lightcone.Sweep(sweep).table("runs", "polars"), polars.read_parquet(sweep / "runs.parquet")
    assert runs.height == 8
    assert runs.select(stored.columns).equals(stored)
    limits = lightcone.Limits(compat / "000d4c03/find/answers/chain.gas_limit-a14dcf46")
    assert limits.table("limits", "polars")["limit_gas"].item() == 73_700_000


@pytest.mark.parametrize(
    ("kind", "name", "file"),
    [
        (lightcone.Run, "results/hosts", "manifest.json"),
        (lightcone.Limits, "find/answers/chain.gas_limit-a14dcf46", "answers.json"),
    ],
)
def test_folders_of_a_later_version_are_refused(compat: Path, tmp_path: Path, kind: type, name: str, file: str) -> None:
    folder = shutil.copytree(compat / "000d4c03" / name, tmp_path / "later")
    stored = json.loads((folder / file).read_text(encoding="utf-8"))
    later = stored["format"].partition("/")[0] + "/99"
    (folder / file).write_text(json.dumps({**stored, "format": later}), encoding="utf-8")
    with pytest.raises(lightcone.InputError, match=later):
        kind(folder)
