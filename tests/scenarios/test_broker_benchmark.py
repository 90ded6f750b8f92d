"""The statistics, turns and report of `./dev bench broker` and `metadata`. No test here checks a measured figure."""

import argparse
import json
import os
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import harness
import pytest

BENCH = Path(__file__).resolve().parents[2] / "bench"
sys.path.append(str(BENCH))
from broker.cpu import CpuTime, cpu_by_process, cpu_used_since  # noqa: E402
from broker.metadata_rows import failover, growth  # noqa: E402
from broker.page import Page  # noqa: E402
from broker.results import Results  # noqa: E402

from broker import BenchmarkError, charts, clients, raw_report, scaling, session, share, stats  # noqa: E402

SVG = "{http://www.w3.org/2000/svg}"


@pytest.fixture
def new_session(tmp_path, monkeypatch):
    monkeypatch.setattr(session.Session, "keep_memory_warm", lambda _: None)
    monkeypatch.setattr(session.resource, "setrlimit", lambda *_: None)

    def make(**changes):
        options = {
            "smoke": False,
            "seconds": None,
            "rounds": None,
            "warm_up": 60,
            "rows": ["*"],
            "baseline": [],
        }
        options |= {"peers": ["cordwood", "kafka"], "cordwood": Path("cordwood")}
        options |= {"folder": tmp_path, "results": tmp_path / "results.json"}
        return session.Session(argparse.Namespace(**options | changes))

    return make


PAGES = ["docs/reference/performance.md", "bench/details.md", "README.md"]


@pytest.fixture
def results(tmp_path):
    results = Results(tmp_path / "results.json")
    results.machine = {"cpu": "Intel(R) Xeon(R) Processor", "cores": 2}
    for peer, costs in {"cordwood": [3, 2, 9], "kafka": [12] * 3, "bare": [2] * 3}.items():
        results.record("raw/produce-16k", peer, [{"cpu_s_per_gb": cost} for cost in costs])
    return results


@pytest.fixture
def docs(tmp_path):
    for name in PAGES:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text((BENCH.parent / name).read_text())
    return tmp_path / "docs"


def pages_of(docs):
    return [(docs.parent / name).read_text() for name in PAGES]


def report_all(results):
    page = Page(results)
    for suite in (raw_report, scaling, clients, share, growth, failover):
        suite.report(results, page)
    return page


def test_figures_have_three_significant_digits():
    values = [0, 0.012345, 0.9996, 2.8, 14.64, 999.6, 23_456]
    assert list(map(stats.number, values)) == ["0", "0.0123", "1.00", "2.80", "14.6", "1,000", "23,500"]
    assert str(stats.Spread.of([3, 100, 1, 2])) == "2.50 (1.00 to 100)"


def test_the_exact_cpu_time_is_divided_like_the_samples():
    used = CpuTime(3, 11, 23) - CpuTime(1, 10, 20)
    assert (used.total, used.user, used.kernel) == (2, 0.5, 1.5)


def test_the_cpu_time_of_a_process_that_starts_during_a_round_counts():
    before = cpu_by_process()
    program = "import time\nwhile time.process_time() < 0.2: pass\nprint(flush=True)\ninput()"
    with subprocess.Popen([sys.executable, "-c", program], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as other:
        other.stdout.readline()
        used = cpu_used_since(before)
        other.communicate(b"\n")
    assert used >= 0.2


@pytest.mark.parametrize(
    ("curves", "expected"),
    [
        ([[1] * 5], False),
        ([[9, 8, 7, 6, 5, 4]], False),
        ([[9, 5, 3, 3, 3, 3, 1, 3]], True),
        ([[3] * 6, [9, 8, 7, 6, 5, 4]], False),
    ],
)
def test_a_warm_up_ends_when_the_costs_stop_falling(curves, expected):
    assert stats.has_stopped_improving(curves) == expected


@pytest.mark.parametrize(("falls_until", "seconds", "settled"), [(0, 60, True), (70, 90, True), (999, 120, False)])
def test_a_warm_up_lasts_a_minute_and_then_while_it_helps(new_session, monkeypatch, falls_until, seconds, settled):
    clock = [0]

    def turn():
        clock[0] += 5
        return 1000 * 0.95 ** min(clock[0], falls_until)

    with new_session() as one, monkeypatch.context() as patch:
        patch.setattr(session.time, "monotonic", lambda: clock[0])
        one.warm_up_turns("raw", {"raw/a": turn})
    stored = Results(one.results.path).warm_ups["raw"]
    assert (stored["seconds"], stored["settled"]) == (seconds, settled)


def test_peers_alternate_and_a_partial_run_keeps_other_results(new_session):
    order = []

    def turn(name, cost):
        return lambda: order.append(name) or {"cost": cost}

    with new_session() as first:
        first.take_turns("raw/a", {"cordwood": turn("c", 1), "kafka": turn("k", 8)}, "cost", rounds=3)
        first.take_turns("raw/b", {"cordwood": turn("-", 5)}, "cost", rounds=1)
    assert "".join(order) == "ckkcck-"
    with new_session() as second:
        second.take_turns("raw/a", {"cordwood": turn("c", 2)}, "cost")
    results = Results(second.results.path)
    assert (results.ratio("raw/a", "cost", "kafka", "cordwood"), results.median("raw/b", "cordwood", "cost")) == (4, 5)


def test_options_select_rows_and_peers(new_session):
    with new_session(rows=["produce-*", "scaling/*"], peers=["kafka"], baseline=[Path("old")]) as one:
        assert [one.selects(key) for key in ("raw/produce-16k", "raw/fetch", "scaling/x")] == [True, False, True]
        assert one.names(["cordwood", "kafka", "bare"]) == ["baseline-1", "kafka"]


def test_a_table_is_written_only_when_it_has_all_its_figures(results, docs):
    before = pages_of(docs)
    page = report_all(results)
    page.write(docs)
    assert pages_of(docs) == before
    assert "1.50  (aim: at most 1.25)  CPU seconds per GB in 16 KB batches" in page.terminal_text()

    for peer, cost in {"cordwood": 10, "kafka": 35, "bare": 8}.items():
        results.record("raw/produce-record", peer, [{"cpu_us_per_request": cost}] * 3)
    report_all(results).write(docs)
    manual, *others = pages_of(docs)
    assert (
        "10 connections | 3.00 (2.00 to 9.00) | 12.0 | 4.00 | 2.00 |\n\n*3 rounds on 2 cores of an Intel Xeon.*"
        in manual
    )
    assert manual.split("bench:raw-produce")[::2] == before[0].split("bench:raw-produce")[::2]
    assert others == before[1:] and "aim" not in manual
    report_all(results).write(docs)
    assert pages_of(docs)[0] == manual


def test_the_readme_and_the_chart_get_the_clients_with_their_defaults(results, docs):
    for workload in (*clients.tables.HEADLINE, clients.workloads.GZIP):
        for peer, costs in {"cordwood": [9, 10, 11], "kafka": [70] * 3}.items():
            results.record(workload.key, peer, [{"cpu_us_per_record": c, "kernel_us_per_record": 5} for c in costs])
    page = report_all(results)
    page.write(docs)
    manual, _, readme = pages_of(docs)
    assert "| Java producer | 10.0 (9.00 to 11.0) | 70.0 | 7.00 |\n" in manual
    assert "| Java producer | 10.0 | 70.0 | 7.00 |\n" in readme
    assert "(../pictures/broker-clients.svg)" in manual
    assert "7.00\u00d7" in (docs / "pictures/broker-clients.svg").read_text()
    assert "gzip | 10.0" not in manual and "gzip" not in readme
    assert "7.00  (aim: at least 2.5)  Java producer, gzip" in page.terminal_text()


def test_a_missing_marker_changes_nothing(results, docs):
    before = pages_of(docs)
    page = Page(results)
    page.table("share", ["", "Cordwood"], [["row", 1]])
    page.table("unknown", ["", "Cordwood"], [["row", 1]])
    with pytest.raises(BenchmarkError, match="<!-- bench:unknown -->"):
        page.write(docs)
    assert pages_of(docs) == before


def test_a_baseline_is_compared_round_by_round_within_one_run(results):
    for row, run, costs in (("a", "", [2, 1, 6]), ("b", "", [3, 2, 9]), ("c", "earlier", [1, 1, 1])):
        results.record(row, "cordwood", [{"cost": cost} for cost in (3, 2, 9)])
        results.record(row, "baseline-1", [{"cost": cost} for cost in costs], run)
    page = Page(results)
    page.compare_with_baseline("baseline-1", "old", dict.fromkeys("abc", "cost"))
    _, worse, equal = page.terminal_text().split("\n\n")[0].strip().splitlines()
    assert worse.endswith("1.50 (1.50 to 2.00)  WORSE") and equal.endswith("1.00")


def test_the_metadata_rows_run_on_a_small_broker(tmp_path):
    command = [sys.executable, "-B", BENCH / "metadata.py", "--smoke", "--peers", "cordwood"]
    command += ["--rows", "create-*,alter-topic,set-quota,delete-topic,cluster-topic", "--cordwood", harness.binary()]
    command += ["--folder", tmp_path, "--results", tmp_path / "results.json"]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    assert done.stdout.count("(aim: at most 2)") == 6
    assert Results(tmp_path / "results.json").median("metadata/create-acl-10x", "cordwood", "size") == 200


def test_the_report_warns_of_results_that_should_not_be_published(results):
    assert Page(results).warnings() == []
    results.record("raw/produce-16k", "kafka", [{"cpu_s_per_gb": 1}], run="later", smoke=True)
    results.warm_ups["raw"] = {"settled": False}
    assert len(Page(results).warnings()) == 3


def test_bars_are_proportional_and_labels_stay_text():
    chart = ElementTree.fromstring(charts.bar_chart("t", {"<a> & b": {"x": 2, "y": None}, "c": {"x": 8}}))
    short, long = (float(box.get("width")) for box in chart.iter(f"{SVG}rect") if box.get("fill"))
    assert long == pytest.approx(4 * short, abs=0.5)
    assert "<a> & b" in [text.text for text in chart.iter(f"{SVG}text")]
    assert charts.bar_chart("t", {"a": {"x": None}}) is None


@pytest.mark.parametrize(
    ("arguments", "content", "message"),
    [
        (["raw", "--peers", "kafak"], "", "unknown peer 'kafak'"),
        (["report"], None, "has no results"),
        (["report"], "{", "is not a results file"),
        (["report"], json.dumps({"rows": {"raw/fetch": 1}}), "is not a results file"),
    ],
)
def test_bad_input_gets_a_message(tmp_path, arguments, content, message):
    if content is not None:
        (tmp_path / "results.json").write_text(content)
    command = [sys.executable, "-B", "-m", "broker", *arguments, "--results", tmp_path / "results.json"]
    done = subprocess.run(command, env=os.environ | {"PYTHONPATH": str(BENCH)}, capture_output=True, text=True)
    assert done.returncode != 0 and message in done.stderr and "Traceback" not in done.stderr
