"""Python values become scenario notation exactly."""

from datetime import timedelta
from decimal import Decimal
from importlib import metadata, reload
from pathlib import Path

import lightcone
import pytest
from lightcone._notation import arms, changes, written


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        (300, "300"),
        (2**63, "9223372036854775808"),
        (0.1, "0.1"),
        (1e-7, "1e-07"),
        (Decimal("0.30"), "0.30"),
        (True, "true"),
        (None, "None"),
        ("2x", '"2x"'),
        ("300", '"300"'),
        ('a "b"\\\n', r'"a \"b\"\\\n"'),
        ("Größe", '"Größe"'),
        (Path("my data/edges.csv"), '"my data/edges.csv"'),
        (timedelta(milliseconds=80), '"80000 us"'),
        ("Gossipsub(mesh: 8)", "Gossipsub(mesh: 8)"),
        ({"Gossipsub": {"mesh": 8}}, '{"Gossipsub": {"mesh": 8}}'),
        ((1, "2x", [True]), '[1, "2x", [true]]'),
        # Inside a list or mapping a text is one, whatever it looks like.
        ({"File": "Graph(1)"}, '{"File": "Graph(1)"}'),
    ],
)
def test_a_value_is_written_exactly(value: object, expected: str) -> None:
    assert written(value) == expected


def test_numbers_of_numpy_are_numbers() -> None:
    numpy = pytest.importorskip("numpy")
    assert written(numpy.int64(3)) == "3"
    assert written(numpy.float64(0.1)) == "0.1"
    assert written(numpy.bool_(True)) == "true"
    assert written(numpy.array([1, 2])) == "[1, 2]"


@pytest.mark.parametrize("value", [float("nan"), float("inf"), object(), {1, 2}])
def test_what_has_no_notation_is_refused(value: object) -> None:
    with pytest.raises(TypeError, match="has no form in a scenario"):
        written(value)


def test_changes_and_arms_are_arguments_of_the_command() -> None:
    assert changes({"nodes.count": 300, "seed": 2}) == ["--set", "nodes.count=300", "--set", "seed=2"]
    assert changes(None) == arms(None) == []
    assert arms({}) == ["--set", "compare=[]"]
    # The name of an arm is a text, though it looks like a choice.
    found = arms({"EVM(10x)": {"execution.speed": 10.0, "network.gossip": "Gossipsub(mesh: 4)"}})
    assert found == [
        "--set",
        'compare=[["EVM(10x)", {"execution.speed": 10.0, "network.gossip": Gossipsub(mesh: 4)}]]',
    ]


def test_the_package_is_imported_without_being_installed(monkeypatch: pytest.MonkeyPatch) -> None:
    def absent(name: str) -> str:
        raise metadata.PackageNotFoundError(name)

    with monkeypatch.context() as patched:
        patched.setattr(metadata, "version", absent)
        assert reload(lightcone).__version__ == "0+unknown"
    reload(lightcone)
