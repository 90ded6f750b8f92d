"""The statistics, turns and report of `./dev bench broker`. No test here measures anything."""

import argparse
import json
import os
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest

BENCH = Path(__file__).resolve().parents[2] / "bench"
sys.path.append(str(BENCH))
from broker.cpu import CpuTime, cpu_by_process, cpu_used_since  # noqa: E402
from broker.page import Page  # noqa: E402
from broker.results import Results  # noqa: E402

from broker import BenchmarkError, charts, clients, pgo_report, raw_report, session, stats  # noqa: E402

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
            "pgo": None,
        }
        options |= {"peers": ["cordwood", "kafka"], "cordwood": Path("cordwood")}
        options |= {"folder": tmp_path, "results": tmp_path / "results.json"}
        return session.Session(argparse.Namespace(**options | changes))

    return make


def markers(*blocks):
    return "".join(f"<!-- bench:{block} -->\nold\n<!-- /bench:{block} -->\n" for block in blocks)


def produce_results(path):
    results = Results(path)
    for peer, costs in {"cordwood": [3, 2, 9], "kafka": [12], "bare": [2]}.items():
        results.record("raw/produce-16k", peer, [{"cpu_s_per_gb": cost} for cost in costs])
    return results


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
    assert (stored["seconds"], stored["settled"], len(stored["curves"]["raw/a"])) == (seconds, settled, seconds // 5)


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


def manual_in(docs):
    (docs / "reference").mkdir(exist_ok=True)
    return docs / "reference/performance.md"


def test_the_report_replaces_its_blocks_and_prints_the_targets(tmp_path):
    results = produce_results(tmp_path / "results.json")
    manual = manual_in(tmp_path)
    manual.write_text(f"before\n{markers('raw', 'other-servers', 'limit', 'unmeasured')}after\n")
    page = Page(results)
    raw_report.report(results, page)
    page.write(tmp_path)
    text = manual.read_text()
    assert "5 in flight | 3.00 (2.00 to 9.00) | 12.0 | 4.00 |\n" in text and "5 in flight | 2.00 |\n" in text
    assert text.startswith("before\n") and text.endswith(f"{markers('unmeasured')}after\n")
    assert text.count("old") == 1 and "MISSED" not in text and "kfake" not in text
    assert "4.00\u00d7" in (tmp_path / "pictures/broker-against-kafka.svg").read_text()
    assert "MISSED      1.50  at most 1.25  produce 16 KB batches" in page.terminal_text()
    page.write(tmp_path)
    assert manual.read_text() == text


@pytest.mark.parametrize(
    ("row", "bare_cost", "verdict", "limit"),
    [
        ("gzip", 2, "MISSED      1.50", "the bare server"),
        ("tls-produce", 10, "met         1.20", "the bare server"),
        ("tls-consume", None, "met         1.09", "the kernel's share"),
    ],
)
def test_a_client_row_has_one_limit(tmp_path, row, bare_cost, verdict, limit):
    results = Results(tmp_path / "results.json")
    others = {"kernel_us_per_record": 5, "codec_or_cipher_us_per_record": 6}
    results.record(f"clients/{row}", "cordwood", [{"cpu_us_per_record": 12, **others}])
    if bare_cost:
        results.record(f"clients/{row}", "bare", [{"cpu_us_per_record": bare_cost, **others}])
    page = Page(results)
    clients.report(results, page)
    (line,) = [line for line in page.terminal_text().splitlines() if "cost relative to" in line]
    assert line.startswith(verdict) and line.endswith(limit)


def test_the_profile_guided_build_has_a_table_of_its_own(tmp_path):
    results = produce_results(tmp_path / "results.json")
    results.record("raw/produce-16k", "pgo", [{"cpu_s_per_gb": 2.4}])
    for peer, cost in {"cordwood": 10, "pgo": 9, "kafka": 18, "bare": 2}.items():
        results.record("clients/zstd", peer, [{"cpu_us_per_record": cost, "codec_or_cipher_us_per_record": 4}])
    results.record("clients/gzip", "cordwood", [{"cpu_us_per_record": 1}])
    manual = manual_in(tmp_path)
    manual.write_text(markers("raw", "other-servers", "limit", "pgo"))
    page = Page(results)
    pgo_report.report(results, page)
    raw_report.report(results, page)
    page.write(tmp_path)
    text = manual.read_text()
    assert "| produce 16 KB batches | 2.40 | 0.800 | 5.00 | 1.20 |\n" in text
    assert "| Java producer, zstd | 9.00 | 0.900 | 2.00 | 1.50 |\n" in text
    assert "5 in flight | 3.00 (2.00 to 9.00) | 12.0 | 4.00 |\n" in text
    assert "gzip" not in text


def test_each_block_goes_to_the_page_that_has_its_markers(tmp_path):
    pages = ["docs/reference/performance.md", "bench/details.md"]
    for name in pages:
        (tmp_path / name).parent.mkdir(parents=True)
        (tmp_path / name).write_text((BENCH.parent / name).read_text())
    results = produce_results(tmp_path / "results.json")
    for peer, cost in {"cordwood": 10, "kafka": 70, "bare": 8}.items():
        others = {"kernel_us_per_record": 5, "codec_or_cipher_us_per_record": 0, "kb_per_batch": 16}
        results.record("clients/gzip", peer, [{"cpu_us_per_record": cost, **others}])
    page = Page(results)
    raw_report.report(results, page)
    clients.report(results, page)
    page.write(tmp_path / "docs")
    manual, details = ((tmp_path / name).read_text() for name in pages)
    assert "| Java producer, gzip | 10.0 | 70.0 | 7.00 |\n" in manual and "(../pictures/broker-clients.svg)" in manual
    assert "| Java producer, gzip | 8.00 | 1.25 | 50% | 2.00 |\n" in details
    assert "(../docs/pictures/broker-against-limit.svg)" in details


def test_a_missing_marker_changes_nothing(tmp_path):
    results = produce_results(tmp_path / "results.json")
    manual_in(tmp_path).write_text(markers("raw"))
    page = Page(results)
    raw_report.report(results, page)
    with pytest.raises(BenchmarkError, match="<!-- bench:limit -->"):
        page.write(tmp_path)
    assert manual_in(tmp_path).read_text() == markers("raw")
    assert not (tmp_path / "pictures").exists()


def test_the_report_warns_of_results_that_should_not_be_published(tmp_path):
    results = produce_results(tmp_path / "results.json")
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


def test_a_power_law_is_a_straight_line():
    chart = ElementTree.fromstring(charts.line_chart("t", "x", "y", {"a": [(1, 2), (10, 8), (100, 32), (500, None)]}))
    first, middle, last = ((float(dot.get("cx")), float(dot.get("cy"))) for dot in chart.iter(f"{SVG}circle"))
    assert middle == pytest.approx(((first[0] + last[0]) / 2, (first[1] + last[1]) / 2), abs=0.2)
    assert first[0] < last[0] and first[1] > last[1]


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
