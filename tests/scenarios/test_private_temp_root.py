"""Runs of pytest share no temporary directory."""

import os
import subprocess
import sys
from pathlib import Path

import harness


def run_pytest(folder, *, passes):
    """Runs one test that writes a file, with the project's settings. Returns the entries left in TMPDIR."""
    temp = folder / "temp"
    temp.mkdir(exist_ok=True)
    test = folder / "test_inner.py"
    test.write_text(f"def test_inner(tmp_path):\n    (tmp_path / 'evidence').touch()\n    assert {passes}\n")
    command = [sys.executable, "-B", "-m", "pytest", "-c", Path(harness.ROOT) / "pytest.ini"]
    command += ["--rootdir", folder, "--confcutdir", folder, test]
    environment = {**os.environ, "TMPDIR": str(temp)}
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == (0 if passes else 1), done.stdout + done.stderr
    return list(temp.iterdir())


def test_a_passing_run_leaves_nothing(tmp_path):
    assert run_pytest(tmp_path, passes=True) == []


def test_failing_runs_keep_their_files_apart(tmp_path):
    run_pytest(tmp_path, passes=False)
    roots = run_pytest(tmp_path, passes=False)
    assert [(root / "test_inner0/evidence").exists() for root in roots] == [True, True]
