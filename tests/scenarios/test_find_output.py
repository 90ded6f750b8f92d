"""`cordwood find` and `stat`: transactions, CSV, JSON lines, terminals, regular expressions and times."""

import csv
import io
import json
import os
import pty
import struct
import subprocess
import tty

import harness
import pytest
import wire
from record_batch import NOVEMBER_2023_MS

# The golden directory "transactions", according to Kafka's own dump of it.
ABORTED = [*range(12, 18), *range(28, 61), *range(62, 65), 76, 77]
OPEN = [*range(69, 73)]
COMMITTED = [*range(8), *range(9, 12), *range(19, 27), 66, 67, 73, 74, 75, 79, 80, 81]


@pytest.fixture
def find(cordwood):
    """find(*args): the records that `cordwood find --json` prints."""
    return lambda *args: [json.loads(line) for line in cordwood("find", *args, "--json").stdout.split("\n")[:-1]]


@pytest.fixture
def log_of(tmp_path):
    """log_of(*values): a partition directory with one record for each value."""

    def write(*values):
        directory = tmp_path / "t-0"
        directory.mkdir()
        encoded = [value.encode() if isinstance(value, str) else value for value in values]
        (directory / f"{0:020}.log").write_bytes(wire.batch([(value, value) for value in encoded], NOVEMBER_2023_MS))
        return directory

    return write


def offsets(records, outcome=None):
    return [record["offset"] for record in records if outcome is None or record.get("transaction") == outcome]


def test_aborted_and_open_records_are_marked(golden, find, cordwood):
    data = golden("transactions")
    records = find(data)
    assert offsets(records, "aborted") == ABORTED
    assert offsets(records, "open") == OPEN
    # The marker is two segments after the end of the range.
    assert offsets(find(data, "--from-offset", 28, "--to-offset", 29), "aborted") == [28]
    assert offsets(find(data, "--from-offset", 40, "--limit", 1), "aborted") == [40]
    lines = cordwood("find", data).stdout.splitlines()
    assert sum(" transaction=aborted " in line for line in lines) == len(ABORTED)
    assert sum(" transaction=open " in line for line in lines) == len(OPEN)


def test_committed_leaves_them_out_in_every_format(golden, find, cordwood, tmp_path):
    data = golden("transactions")
    assert offsets(find(data, "--committed")) == COMMITTED
    assert cordwood("find", data, "--committed", "--count").stdout == f"{len(COMMITTED)}\n"
    assert cordwood("find", data, "--committed", "--format", "segment", "--to", "clean").stderr == ""
    assert offsets(find(tmp_path / "clean")) == COMMITTED


@pytest.mark.parametrize("output", [["-f", "csv"], ["-f", "raw"], ["-f", "segment", "--to", "out"], ["--count"]])
def test_formats_without_a_mark_warn(output, golden, cordwood):
    assert "includes 48 records of aborted or open" in cordwood("find", golden("transactions"), *output).stderr


def test_outcomes_do_not_depend_on_the_transaction_index(golden, find):
    data = golden("transactions")
    for index in data.glob("*/*.txnindex"):
        index.unlink()
    assert offsets(find(data, "--committed")) == COMMITTED


# Producer 3 commits its next transaction after the ABORT at 61. Producer 2 aborts its next after the COMMIT at 27.
@pytest.mark.parametrize("marker", [18, 27, 61, 78])
def test_outcomes_survive_a_corrupt_marker(marker, golden, find):
    data = golden("transactions")
    for segment in data.glob("*/*.log"):
        content = segment.read_bytes()
        for base, batch in wire.batches(content):
            if base == marker:
                segment.write_bytes(content.replace(batch, batch[:-1] + b"\xff"))
    records = find(data)
    assert offsets(records, "aborted") == ABORTED
    assert offsets(records, "open") == OPEN


def test_stat_counts_outcomes(golden, cordwood):
    data = golden("transactions")
    stat = json.loads(cordwood("stat", data, "--json").stdout)
    counts = [stat.get(name) for name in ("records", "committed_records", "aborted_records", "open_records")]
    assert counts == [75, len(COMMITTED), len(ABORTED), len(OPEN)]
    assert "27 records committed or outside transactions, 44 aborted, 4 open" in cordwood("stat", data).stdout


def test_stat_does_not_let_an_aborted_record_replace_a_key(cordwood, tmp_path):
    producer = {"producer_id": 1, "producer_epoch": 0}
    (tmp_path / "t-0").mkdir()
    (tmp_path / f"t-0/{0:020}.log").write_bytes(
        wire.batch([(b"k", b"value")])
        + wire.batch([(b"k", None)], base_offset=1, attributes=0x10, **producer)
        + wire.batch([(bytes(4), bytes(6))], base_offset=2, attributes=0x30, **producer)
    )
    stat = json.loads(cordwood("stat", "t-0", "--json").stdout)
    assert (stat["deleted_keys"], stat["live_bytes"], stat["dead_bytes"]) == (0, 6, 1)


@pytest.mark.parametrize("form", ["text", "hex", "base64"])
def test_csv_tells_null_from_empty(form, log_of, cordwood):
    lines = cordwood("find", log_of(None, ""), "-f", "csv", "--keys", form, "--values", form).stdout.splitlines()
    assert lines[1:] == ['"t",0,0,1700000000000,,,', '"t",0,1,1700000000000,,"",""']


def test_csv_guards_formulas(log_of, cordwood):
    formulas = ["=1+1", "+A1", "-2+3", "@SUM(A1)", "\t=1", " =1", "'=1", "-inf"]
    plain = ["-5", "+1.5e3", "a=b", "'quoted", 'say "hi"\nbye', "\x1b[2J"]
    log = log_of(*formulas, *plain)

    def cells(*options):
        rows = list(csv.DictReader(io.StringIO(cordwood("find", log, "-f", "csv", *options).stdout)))
        assert all(row["key"] == row["value"] for row in rows)
        return [row["value"] for row in rows]

    assert cells() == ["'" + formula for formula in formulas] + plain
    assert cells("--verbatim") == formulas + plain


@pytest.mark.parametrize("output", [["-f", "csv"], ["-f", "raw"], ["--json"], ["--values", "json"]])
def test_terminals_get_no_control_characters(output, log_of, cordwood):
    log = log_of("\x1b[2Jone\r", '"\x9b2J\x7ftwo"')
    reader, terminal = pty.openpty()
    tty.setraw(terminal)
    try:
        cordwood("find", log, *output, capture_output=False, stdout=terminal, stderr=subprocess.PIPE)
        os.write(terminal, b"END")
        shown = b""
        while not shown.endswith(b"END"):
            shown += os.read(reader, 4096)
    finally:
        os.close(reader)
        os.close(terminal)
    assert b"one" in shown
    assert b"two" in shown
    assert shown.decode().replace("\n", "").isprintable()


def test_json_values_stay_on_one_line(log_of, find, cordwood):
    value = '{\r\n\t"a b": [1.50, 12345678901234567890123],\n  "q": "\\" x \\\\" \n}\n'
    log = log_of(value)
    assert [record["value"] for record in find(log, "--keys", "json", "--values", "json")] == [json.loads(value)]
    text = cordwood("find", log, "--values", "json").stdout
    assert text.endswith(' value={"a b":[1.50,12345678901234567890123],"q":"\\" x \\\\"}\n')


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        (["-m", "[äö]"], [1, 4]),
        (["--key-matches", "^B.r$"], [1]),
        (["-m", "(?i)ärger"], [2]),
        (["-m", r"\x{e9}"], [0]),
        (["-m", "id.*end"], [3]),
        (["-m", r"\xff\xfe"], [3]),
        (["-m", r"\xc3\xa9"], [0]),
        (["-m", "^B..r$"], []),
        (["-m", "^B..r$", "--regex-bytes"], [1]),
    ],
)
def test_regular_expressions_match_characters(arguments, expected, log_of, find):
    log = log_of("café", "Bär", "ÄRGER", b"id\xff\xfe\xc3end", b"\x80" + "schön".encode())
    assert offsets(find(log, *arguments)) == expected


def test_times_take_a_zone_and_are_checked(log_of, find, cordwood):
    log = log_of("written at 2023-11-14T22:13:20Z")
    assert cordwood("find", log, "--from-time", "2026-01-01T99:99", check=False).returncode == 1
    assert len(find(log, "--from-time", "2023-11-14T23:13:20+01:00")) == 1
    assert len(find(log, "--from-time", "2023-11-14T23:13:21+01:00")) == 0


def test_a_number_that_is_not_milliseconds_gets_a_warning(log_of, cordwood):
    log = log_of("x")
    assert "seconds. If so, write 1800000000000" in cordwood("find", log, "--to-time", 1800000000).stderr
    assert "looks like a date" in cordwood("find", log, "--from-time", 20261230).stderr
    assert "looks like seconds" in cordwood("explain", "lookup", log, "--timestamp", 1700000000, check=False).stderr
    assert cordwood("find", log, "--to-time", 1800000000000).stderr == ""


def test_csv_stays_text_and_reports_what_it_changes(log_of, golden, cordwood):
    log = log_of("Müller", b"M\xfcller", b"\0a")
    done = cordwood("find", log, "-f", "csv", "--keys", "hex")
    assert [row["value"] for row in csv.DictReader(io.StringIO(done.stdout))] == ["Müller", r"M\xfcller", r"\x00a"]
    assert "2 records have a value" in done.stderr
    assert "--values base64" in done.stderr
    assert "--keys" not in done.stderr
    assert cordwood("find", log, "-f", "csv", "--limit", 1).stderr == ""
    assert b"M\xfcller" in cordwood("find", log, "-f", "csv", "--verbatim", text=False).stdout
    assert "omits the headers of 3 records" in cordwood("find", golden("codec-zstd"), "--header=n=1", "-fcsv").stderr


def test_from_time_starts_at_the_time_index_unless_it_is_wrong(cordwood, find, tmp_path):
    start, producer = 1700000000000, {"producer_id": 1, "producer_epoch": 0}
    batches = [
        wire.batch([(None, bytes(50_000))], base_offset=i, base_timestamp=start + i, attributes=0x10, **producer)
        for i in range(100)
    ]
    # The marker is older than the records that it commits.
    commit = [(struct.pack(">hh", 0, 1), bytes(6))]
    marker = wire.batch(commit, base_offset=100, base_timestamp=start, attributes=0x30, **producer)
    (tmp_path / "t-0").mkdir()
    log = tmp_path / f"t-0/{0:020}.log"
    log.write_bytes(b"".join(batches) + marker)
    log.with_suffix(".index").write_bytes(b"".join(struct.pack(">ii", i, i * len(batches[0])) for i in range(1, 100)))

    def write_time_index(shift):
        entries = b"".join(struct.pack(">qi", start + i + shift, i) for i in range(1, 100))
        log.with_suffix(".timeindex").write_bytes(entries + bytes(12 * 1000))

    def bytes_read(*args):
        script = '"$@" >/dev/null; cat /proc/$$/io'
        done = subprocess.run(["sh", "-c", script, "sh", harness.binary(), *args], capture_output=True, check=True)
        return int(done.stdout.split()[1])

    search = ["t-0", "--committed", "--from-time", str(start + 98)]
    for shift in (-50, 50, 0):
        write_time_index(shift)
        assert offsets(find(*search)) == [98, 99]
    if os.path.exists("/proc/self/io"):
        assert bytes_read("find", log.parent, *search[1:]) - bytes_read("--version") < log.stat().st_size / 4
