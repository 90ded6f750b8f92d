"""Randomized tests use fixed seeds by default, and in a long part the failed seeds and then new ones for a time."""

from types import SimpleNamespace

import pytest
import seeds


@pytest.fixture(autouse=True)
def table(tmp_path, monkeypatch):
    (tmp_path / "seeds.txt").write_text("# name seconds\n\nother 1 99\nlog 30 7 8\n")
    monkeypatch.setattr(seeds, "TABLE", tmp_path / "seeds.txt")
    for name in ("CORDWOOD_SEED", "CORDWOOD_SEED_BUDGET"):
        monkeypatch.delenv(name, raising=False)


@pytest.mark.parametrize(
    ("variables", "expected"),
    [
        ({}, [1, 2]),
        ({"CORDWOOD_SEED": "50"}, [50]),
        ({"CORDWOOD_SEED": "50", "CORDWOOD_SEED_BUDGET": "1"}, [7, 8, 50, 51, 52]),
        ({"CORDWOOD_SEED": "50", "CORDWOOD_SEED_BUDGET": "0.5"}, [7, 8, 50, 51]),
    ],
)
def test_the_seeds_when_each_takes_ten_seconds(variables, expected, monkeypatch):
    done = []
    monkeypatch.setattr(seeds, "time", SimpleNamespace(monotonic=lambda: 10 * len(done)))
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    for seed in seeds.choose("log", [1, 2]):
        done.append(seed)
    assert done == expected


def test_a_scenario_prints_the_command_for_each_seed(capsys, request):
    assert next(seeds.for_scenario("log", [4])) == 4
    assert capsys.readouterr().out.endswith(f"CORDWOOD_SEED=4 ./dev scenario -m '' {request.node.nodeid}\n")
