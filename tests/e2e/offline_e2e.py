#!/usr/bin/env python3
"""The offline tools on a real file system: relative paths, links, and the slips of somebody in a hurry."""
import json
import os
import pathlib
import shutil
import subprocess
import tempfile

import harness
import wire
from harness import check, check_equal

GOLDEN = pathlib.Path(__file__).resolve().parents[1] / "golden/kafka-4.4.0"
BINARY = os.path.abspath(harness.binary())
CASES = []


def case(function):
    """Each runs in an empty directory of its own."""
    CASES.append(function)
    return function


def lay(golden, to="data"):
    shutil.copytree(GOLDEN / golden / "data", to)


def run(line, code=0, cwd=None):
    done = subprocess.run([BINARY, *line.split()], capture_output=True, text=True, timeout=harness.TIMEOUT_SECONDS, cwd=cwd, check=False)
    check_equal(done.returncode, code, f"cordwood {line}: {done.stdout} {done.stderr}")
    return done.stdout + done.stderr


@case
def quarantine_lies_beside_the_directory():
    for name, word in (("a", "."), ("b", "g-flip-closed-0")):
        lay("flip-closed-before", name)
        run(f"repair {word}", 1, cwd=name)
        check(os.path.isdir(f"{name}.quarantine/000001"), f"the quarantine of {word}")


@case
def no_copy_into_itself():
    lay("plain")
    check("outside" in run("backup data data/new/b", 1), "backup")
    check("outside" in run("repair . --output new", 2, cwd="data"), "repair")
    check(not os.path.exists("data/new"), "nothing is made")
    run("backup data data2")


@case
def repair_keeps_lines_of_other_partitions():
    lay("plain")
    shutil.copytree(GOLDEN / "rolled-size/data/g-size-0", "data/g-size-0")
    starts = pathlib.Path("data/log-start-offset-checkpoint")
    starts.write_text("0\n2\ng-size 0 5\nrubbish\n")
    run("repair data/g-plain-0")
    check_equal(starts.read_text(), "0\n1\ng-size 0 5\n", "log starts")


@case
def repair_refuses_a_foreign_directory():
    lay("flip-closed-before", "kafka/data")
    run("repair kafka", 2)
    check_equal(os.listdir("kafka"), ["data"], "what lies there")


@case
def restore_refuses_a_misspelt_topic():
    lay("plain")
    run("backup data backup")
    for words in ("back g-plain typo", "back/ typo"):
        check("typo" in run(f"restore backup {words}", 1), words)
    run("restore backup back/ g-plain")
    run("diff data back")


@case
def backup_outlives_a_recovery():
    lay("flip-closed-before")
    run("backup data backup")
    run("roll data")
    run("backup --verify backup")


@case
def diff_of_topics_of_which_one_is_missing():
    lay("plain", "a")
    lay("plain", "b")
    shutil.copytree(GOLDEN / "rolled-size/data/g-size-0", "a/g-size-0")
    check_equal(run("diff a b g-plain g-size", 1), "g-size-0: only in A\n", "differences")


@case
def import_keeps_the_log_start():
    lay("fresh-kraft")
    lay("plain", "dead")
    pathlib.Path("dead/log-start-offset-checkpoint").write_text("0\n1\ng-plain 0 7\n")
    run("import data dead/g-plain-0")
    check("log start 7," in run("explain retention data g-plain"), "the log start")


@case
def verify_passes_over_what_was_deleted():
    lay("plain")
    gone = f"data/gone-0.{'a' * 32}-delete"
    shutil.copytree(GOLDEN / "flip-closed-before/data/g-flip-closed-0", gone)
    run("verify data")
    run(f"verify {gone}", 1)


@case
def backup_follows_a_link_to_a_segment():
    lay("rolled-size")
    segment = f"data/g-size-0/{22:020}.log"
    os.rename(segment, "moved")
    os.symlink("../../moved", segment)
    run("backup data backup")
    run("restore backup back")
    run("diff data back")


@case
def reindex_takes_no_records():
    lay("flip-below-rp-before")
    check("cordwood repair" in run("reindex data", 1), "the remedy")
    run("repair data", 1)
    run("reindex data")
    check_equal(run("find data --count"), "52\n", "records")


@case
def repair_of_a_healthy_broker():
    lay("fresh-kraft")
    for suffix in ("index", "timeindex"):
        pathlib.Path(f"data/__cluster_metadata-0/{0:020}.{suffix}").touch()
    check("no corruption found" in run("repair data"), "the verdict")


@case
def retain_does_not_guess_the_brokers_settings():
    lay("fresh-kraft")
    log = next(path for path in pathlib.Path("data").glob("[!_]*/*.log") if path.stat().st_size)
    log.write_bytes(wire.batch([(b"key", b"of 2023")], 1_700_000_000_000, leader_epoch=0))
    run("reindex data")
    check("--config" in run("retain data", 1), "the remedy")
    for settings, left in (("log.retention.hours=-1\n", "1\n"), ("", "0\n")):
        pathlib.Path("server.properties").write_text(settings)
        run("retain data --config server.properties")
        check_equal(run("find data --count"), left, f"records left with {settings!r}")


@case
def paths_with_commas_and_dots():
    lay("plain", "a")
    lay("flip-closed-before", "b")
    count = run("find a --count")
    check_equal(run("find a,a/ --count"), count, "a directory named twice")
    check_equal(run("find . --count", cwd="a/g-plain-0"), count, "from inside a partition")
    check("2 partitions" in run("verify a,b", 1), "verify of two")
    run("repair a,b", 1)
    run("verify a,b")


@case
def what_is_no_file():
    lay("plain")
    os.mkfifo("data/.lock")
    run("du data")
    os.symlink("../unmounted", "data/far-0")
    check("far-0" in run("verify data", 2), "verify")
    check("far-0" in run("backup data backup", 1), "backup")
    check_equal(os.listdir("backup"), [], "what is left of it")


@case
def manifest_tells_the_offsets():
    lay("rolled-size")
    run("backup data backup")
    lines = map(json.loads, pathlib.Path("backup/manifest.jsonl").read_text().splitlines())
    told = [(line["base_offset"], line["next_offset"]) for line in lines if "base_offset" in line]
    bases = sorted(int(log.stem) for log in pathlib.Path("data").glob("*/*.log"))
    check_equal(told, list(zip(bases, bases[1:] + [89])), "offsets of the segments")


@case
def records_come_back_from_a_cut():
    lay("flip-closed-before")
    lay("fresh-kraft", "broker")
    behind = [line for line in run("find data --from-offset 48").splitlines() if line.startswith("g-flip")]
    # Only an internal topic is cut at such a batch.
    cut = "data/g-flip-closed-0/damaged/cut-000001"
    pathlib.Path("data/g-flip-closed-0").rename("data/__consumer_offsets-0")
    run("roll data")
    pathlib.Path("data/__consumer_offsets-0").rename("data/g-flip-closed-0")
    check_equal(run(f"find {cut}").splitlines()[:48], behind, "what lay behind the damage")
    check("--format segment" in run(f"import broker {cut}", 1), "the remedy")
    run(f"find {cut} --format segment --to saved")
    run("verify saved/g-flip-closed-0")
    check("log start 48, log end 96" in run("import broker saved/g-flip-closed-0"), "imported")


@case
def import_of_damage_is_no_success():
    lay("fresh-kraft")
    lay("flip-closed-before", "dead")
    check("cordwood repair" in run("import data dead/g-flip-closed-0", 1), "the remedy")


@case
def reindex_cuts_no_closed_segment():
    lay("rolled-size")
    os.truncate(f"data/g-size-0/{22:020}.log", 1200)
    run("backup data backup")
    run("reindex data", 1)
    run("backup --verify backup")


@case
def repair_leaves_a_kill_to_the_next_start():
    lay("plain")
    os.remove("data/.kafka_cleanshutdown")
    os.truncate(f"data/g-plain-0/{0:020}.timeindex", 0)
    run("verify data")
    check("no corruption found" in run("repair data"), "the verdict")


@case
def find_tells_of_deleted_records():
    lay("plain")
    pathlib.Path("data/log-start-offset-checkpoint").write_text("0\n1\ng-plain 0 7\n")
    check("7 records below the log start offset" in run("find data --count"), "the remark")


@case
def an_export_to_a_full_disk_fails():
    lay("plain")
    with open("/dev/full", "wb") as full:
        done = subprocess.run([BINARY, "find", "data"], stdout=full, stderr=subprocess.PIPE, timeout=harness.TIMEOUT_SECONDS, check=False)
    check(done.returncode == 2 and b"No space" in done.stderr, f"{done}")


@case
def backup_tells_of_a_log_directory_that_is_left_out():
    with harness.Cordwood(os.getcwd(), ["a", "b"]) as broker:
        broker.start().stop()
    check("the backup is incomplete" in run("backup a half"), "of one")
    check("the backup is incomplete" not in run("backup a,b whole"), "of both")


@case
def files_stay_their_owners():
    lay("flip-closed-before")
    owner = os.getuid() or 65534  # root works on somebody else's directory
    subprocess.run(["chown", "-R", str(owner), "data"], check=True)
    run("repair data", 1)
    run("roll data")
    check_equal({path.stat().st_uid for path in pathlib.Path("data").rglob("*")}, {owner}, "owners")


def main():
    for function in CASES:
        with tempfile.TemporaryDirectory() as folder:
            os.chdir(folder)
            function()
            os.chdir("/")


if __name__ == "__main__":
    harness.run(main)
