"""The package against the real command, in an empty folder."""

import json
import subprocess
import sys
from pathlib import Path
from typing import Any, Literal

import lightcone
import pytest

TINY: dict[str, lightcone.Value] = {
    "nodes.count": 30,
    "run.blocks": 3,
    "run.warm_up": 1,
    "run.replications": 3,
    "workload": "Empty",
}
ONCE = TINY | {"run.replications": 1}


@pytest.fixture(autouse=True)
def empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    return tmp_path


def test_a_run_has_its_answer_tables_and_plots() -> None:
    run = lightcone.run("quickstart", set=TINY, compare={"2x (two)": {"network.bandwidth": "2x"}}, seed=3)
    assert "2x (two): p95" in run.answer
    assert run.arms == ["base", "2x (two)"]
    assert len(run.digest) == 32
    assert run.path == Path("results/quickstart") and run.report.is_file()
    assert run.answer.startswith(run.summary["answer"]["headline"])
    assert run.metrics["base"]["verified_p95_ms"] == run.summary["arms"][0]["to_verified"]["p95_ns"] / 1e6
    blocks = run.table("blocks")
    assert set(blocks["arm"]) == {"base", "2x (two)"}
    plot = run.plot("time-breakdown")
    assert "<svg" in plot._repr_svg_() and len(plot.data()) > 0
    plot.save("mine.svg")
    assert Path("mine.svg").read_text(encoding="utf-8") == plot.svg
    assert "results/quickstart/report.html" in run._repr_html_()


@pytest.mark.parametrize("frames", ["polars", "pandas"])
def test_estimates_are_the_means_over_the_seeds_that_the_table_shows(frames: Literal["polars", "pandas"]) -> None:
    arms: dict[str, dict[str, lightcone.Value]] = {"<far>": {"network.latency": "2x"}}
    run = lightcone.run("quickstart", set=TINY, compare=arms, probes=False, quiet=True)
    frame = run.estimates(frames)
    base, far = ({name: list(frame[name])[row] for name in frame.columns} for row in (0, 1))
    assert (base["metric"], base["seeds"], far["arm"], far["significant"]) == ("verified_p95_ms", 3, "<far>", True)
    assert base["low"] < base["mean"] < base["high"]
    assert base["mean"] != run.metrics["base"]["verified_p95_ms"]
    assert far["change"] == pytest.approx(far["mean"] / base["mean"] - 1)
    assert far["change_low"] < far["change"] < far["change_high"]
    assert f"is {base['mean']:.0f} ms" in run.sentence and f"+{100 * far['change']:.0f} %" in run.sentence
    shown = run._repr_html_()
    assert "<td>&lt;far&gt;</td>" in shown and run.plot("changes").svg in shown and "<far>" not in shown
    assert repr(run).startswith(run.sentence)
    assert run.model_error and run.model_error in repr(run) and run.model_error in shown


def test_a_preset_has_the_digest_of_a_scenario_that_only_names_it() -> None:
    Path("mine.ron").write_text('(version: 2, base: "broadcast")', encoding="utf-8")
    small: dict[str, lightcone.Value] = {"nodes.count": 30, "run.blocks": 2, "run.replications": 1}
    assert lightcone.run("broadcast", set=small).digest == lightcone.run("mine.ron", set=small).digest


def test_replications_and_probes_can_be_chosen_and_the_bottleneck_is_read() -> None:
    run = lightcone.run("quickstart", set=TINY, compare={}, replications=1, probes=False)
    assert "--replications 1 --no-probes" in run.command
    assert run.bottleneck is not None and run.bottleneck["measured"] is False
    # Folders of earlier releases have no such field.
    older = {key: value for key, value in run.summary.items() if key != "bottleneck"}
    (run.path / "summary.json").write_text(json.dumps(older), encoding="utf-8")
    assert lightcone.Run(run.path).bottleneck is None


@pytest.mark.parametrize("frames", ["polars", "pandas"])
def test_tables_come_as_frames_of_the_library_that_is_asked_for(frames: Literal["polars", "pandas"]) -> None:
    library: Any = pytest.importorskip(frames)
    run = lightcone.run("quickstart", set=ONCE, compare={}, quiet=True)
    blocks = run.table("blocks", frames)
    assert isinstance(blocks, library.DataFrame)
    assert len(blocks) == 4
    with pytest.raises(KeyError, match=r"has no table 'block'; it has .*blocks"):
        run.table("block")


def test_each_run_keeps_its_folder_and_the_same_inputs_find_it_again() -> None:
    first = lightcone.run("quickstart", set=ONCE, compare={}, seed=1)
    second = lightcone.run("quickstart", set=ONCE, compare={}, seed=2)
    again = lightcone.run("quickstart", set=ONCE, compare={}, seed=1)
    assert [run.path.name for run in (first, second, again)] == ["quickstart", "quickstart-2", "quickstart"]
    assert first.digest == again.digest != second.digest
    assert len(first.table("blocks")) == 4
    # Another run in its place is not taken for it.
    lightcone.run("quickstart", set=ONCE, compare={}, seed=3, out="results/quickstart", overwrite=True)
    with pytest.raises(lightcone.InputError, match="results/quickstart"):
        first.table("blocks")


def test_a_run_of_ten_seeds_keeps_its_result_after_a_run_of_one() -> None:
    Path("small.ron").write_text("(version: 1, run: (blocks: 3), nodes: (count: 30), workload: Empty)", "utf-8")
    ten = lightcone.run("small.ron", replications=10, probes=False, quiet=True)
    before = (ten.report.read_bytes(), ten.plot().svg)
    one = lightcone.run("small.ron", replications=1, probes=False, quiet=True)
    assert ten.path != one.path
    assert (ten.report.read_bytes(), ten.plot().svg) == before
    # The command moves the folder aside.
    once = ["run", "small.ron", "--no-probes", "--replications", "1", "--quiet"]
    subprocess.run([sys.executable, "-m", "lightcone", *once], check=True)
    assert (ten.report.read_bytes(), ten.plot().svg) == before


def test_a_sweep_keeps_its_result_after_fewer_replications_or_an_edited_table() -> None:
    def sweep(replications: int, published_ms: int) -> lightcone.Sweep:
        Path("times.csv").write_text("published_ms\n" + f"{published_ms}\n" * 4, encoding="utf-8")
        return lightcone.sweep("replay.ron", axes={"nodes.count": [30, 32]}, set=TINY, replications=replications)

    Path("replay.ron").write_text('(version: 1, chain: (publication: (slots: "times.csv")))', encoding="utf-8")
    first = sweep(3, 500)
    report = first.report.read_bytes()
    assert len({first.path, sweep(1, 500).path, sweep(3, 550).path}) == 3
    assert len(first.table("runs")) == 6 and first.report.read_bytes() == report
    assert sweep(3, 500).path == first.path


def test_limits_are_found_along_a_field_and_opened_again() -> None:
    limits = lightcone.find(
        "network.bandwidth=0.1x..10x",
        "quickstart",
        until="arrived_p50 <= 2 s",
        along={"execution.speed": ["1x", "2x"]},
        set=TINY | {"workload": "Fill(Calldata)", "network.connections.background": "1 kbit/s"},
        compare={},
        replications=2,
        quiet=True,
    )
    assert [place["values"] for place in limits.places] == [["1x"], ["2x"]]
    assert limits.tables == ["limits"] and limits.plots == ["limits", "metric-1"]
    assert "network.bandwidth with which" in repr(limits)
    assert limits.model_error and limits.model_error in repr(limits)
    assert lightcone.Limits(limits.path).places == limits.places
    with pytest.raises(lightcone.InputError, match="no limits"):
        lightcone.Limits("results")


def test_a_mistake_raises_the_message_of_the_command() -> None:
    with pytest.raises(lightcone.InputError) as path:
        lightcone.run("quickstart", set={"nodes.cout": 3})
    assert str(path.value).startswith(
        "--set nodes.cout=3: nodes.cout: there is no field `cout` here; did you mean `count`?"
    )
    with pytest.raises(ValueError, match="did you mean `quickstart`"):
        lightcone.run("quikstart")
    with pytest.raises(lightcone.InputError, match="already holds results"):
        for _ in range(2):
            lightcone.run("quickstart", set=ONCE, compare={}, out="mine")
    with pytest.raises(lightcone.InputError, match="not a finished result folder"):
        lightcone.Run("results/absent")


def test_a_sweep_of_a_scenario_is_run_once_and_found_again(capfd: pytest.CaptureFixture[str]) -> None:
    axes: dict[str, list[lightcone.Value]] = {
        "execution.cores": [1, 8],
        "network.gossip": ["Flood", "Gossipsub(mesh: 4)"],
    }
    sweep = lightcone.sweep("quickstart", axes=axes, set=TINY, replications=2)
    runs = sweep.table("runs")
    assert len(runs) == 8 and set(runs["execution.cores"]) == {"1", "8"}
    assert sweep.report.is_file() and sweep.plots
    assert "over all 4 points: " in sweep.sentence and "network.gossip" in sweep.sentence
    assert sweep.plot().svg in sweep._repr_html_()
    assert sweep.model_error and sweep.model_error in repr(sweep)
    files = {file: file.stat().st_mtime_ns for file in sweep.path.glob("runs/*/*")}
    again = lightcone.sweep("quickstart", axes=axes, set=TINY, replications=2)
    assert again.path == sweep.path
    assert {file: file.stat().st_mtime_ns for file in sweep.path.glob("runs/*/*")} == files
    assert capfd.readouterr().err == ""


def test_a_chosen_plot_has_the_numbers_of_the_tables() -> None:
    axes: dict[str, list[lightcone.Value]] = {"network.latency_scale": [1, 2, 4], "nodes.count": [20, 30]}
    sweep = lightcone.sweep("quickstart", axes=axes, set=TINY, replications=2)
    stored, metric = sweep.plots, "arrived_p50_ms"
    points = sweep.table("points", "polars").filter(metric=metric, **{"nodes.count": "30"})
    drawn = sweep.plot(x="network.latency_scale", y=metric, at={"nodes.count": 30}).data("polars")
    assert list(drawn[metric]) == pytest.approx(list(points["mean"]), abs=1e-6)
    differences = sweep.table("axis_differences", "polars").filter(metric=metric, axis="nodes.count")
    drawn = sweep.plot(y=metric, lines="nodes.count", difference=True).data("polars")
    assert list(drawn["low"]) == pytest.approx(list(differences["low"]), abs=1e-6) and len(drawn) == 3
    assert len(sweep.plot(at={"network.latency_scale": [1, 4.0]}).data()) == 4
    assert sweep.plots == stored
    with pytest.raises(lightcone.InputError, match=r"nodes\.count"):
        sweep.plot(lines="nodes")


@pytest.mark.parametrize("frames", ["polars", "pandas"])
def test_the_difference_of_two_columns_can_be_negative(frames: Literal["polars", "pandas"]) -> None:
    blocks: Any = lightcone.run("quickstart", set=ONCE, compare={}, probes=False).table("blocks", frames)
    earlier = (blocks["arrival_p50_ns"] - blocks["arrival_p95_ns"]).max()
    assert -12e9 < earlier < 0


def test_a_sweep_gives_the_answer_of_an_arm() -> None:
    arms: dict[str, dict[str, lightcone.Value]] = {"far": {"network.latency_scale": 2}}
    run = lightcone.run("quickstart", set=TINY, compare=arms, replications=2, probes=False, quiet=True)
    runs = lightcone.sweep("quickstart", axes={"network.latency_scale": [1, 2]}, set=TINY, replications=2).table("runs")
    times = list(runs["verified_p95_ms"])
    assert list(run.estimates()["mean"])[:2] == pytest.approx([sum(times[:2]) / 2, sum(times[2:]) / 2])


def test_a_shipped_sweep_runs_by_name() -> None:
    sweep = lightcone.sweep("mesh-degree", set={**TINY, "network.gossip": "Gossipsub(mesh: 3)"}, replications=1)
    assert len(sweep.table("points")["point"].unique()) == 6


def test_a_metric_is_minimised_and_others_are_reported_there() -> None:
    best = lightcone.find(
        "network.latency_scale=0.5..2",
        "quickstart",
        minimize="arrived_p50",
        show="final_p50",
        set=TINY | {"workload": "Empty"},
        compare={},
        replications=2,
        quiet=True,
    )
    assert best.places[0]["limit"] == "0.5x" and "median time to receive a block is 0.5x" in best.sentence
    row = best.table("limits", "polars").row(0, named=True)
    assert row["best_x"] == 0.5
    assert 0 < row["arrived_p50_ms"] < row["final_p50_ms"]
    assert best.table("values", "polars")["arrived_p50_ms"].is_sorted()


def test_warnings_reach_runs_sweeps_and_limits_with_their_kinds() -> None:
    lossy = ONCE | {"network.connections.loss": 0.01}
    run = lightcone.run("quickstart", set=lossy, compare={}, probes=False, quiet=True)
    assert {(own.kind, own.arm) for own in run.warnings} >= {("scenario", None), ("small_sample", "base")}
    assert "warning: Only 3 canonical blocks" in repr(run)
    sweep = lightcone.sweep("quickstart", set=TINY, axes={"nodes.count": [30, 32]}, replications=1, quiet=True)
    assert "small_sample" in {own.kind for own in sweep.warnings}
    until = "verified_p95 <= 300 ms"
    limits = lightcone.find("network.latency=0x..8x", "quickstart", set=TINY, compare={}, until=until, replications=3)
    assert "small_sample" in {own.kind for own in limits.warnings}


def test_an_axis_takes_the_floats_of_numpy() -> None:
    numpy = pytest.importorskip("numpy")
    axes = {"network.bandwidth": numpy.linspace(1, 2, 4), "nodes.count": numpy.linspace(20, 40, 2)}
    small = {"run.blocks": 1, "network.latency_scale": numpy.float32(0.1)}
    sweep = lightcone.sweep("broadcast", axes=axes, set=small, replications=1, quiet=True)
    runs = sweep.table("runs")
    assert sorted(set(runs["network.bandwidth#number"])) == pytest.approx([1, 1.333333, 1.666667, 2], rel=1e-12)
    assert sorted(set(runs["nodes.count#number"])) == [20, 40]


@pytest.mark.parametrize("library", ["polars", "pandas"])
def test_a_data_frame_stands_for_a_file(library: str) -> None:
    frame = pytest.importorskip(library).DataFrame({"city": ["London", "Tokyo", "Tokyo"], "stake": [3.0, 1.0, 2.0]})
    if library == "pandas":
        # This index would reverse the nodes if it were taken for their numbers.
        frame.index = [2, 1, 0]
    values = {"nodes.from": frame, "network.topology": "FullMesh", "run.blocks": 1}
    nodes = lightcone.run("broadcast", set=values, replications=1, probes=False, quiet=True).table("nodes")
    assert list(nodes["stake"]) == [3, 1, 2]
