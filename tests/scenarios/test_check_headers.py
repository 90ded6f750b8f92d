"""tools/check_headers.py finds headers that depend on what was included before them."""

import subprocess
import sys
from pathlib import Path

import harness
import pytest

SOUND = {
    "base.h": "#pragma once\nstruct Base {};\n",
    "user.h": '#pragma once\n#include "base.h"\nstruct User : Base {};\n',
}


def check(folder, headers):
    for name, text in headers.items():
        (folder / name).write_text(text)
    command = [sys.executable, Path(harness.ROOT, "tools/check_headers.py"), "--source", folder]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def test_sound_headers_pass(tmp_path):
    assert check(tmp_path, SOUND).returncode == 0


@pytest.mark.parametrize("text", ["#pragma once\nstruct Other : Base {};\n", "struct Unguarded {};\n"])
def test_a_missing_include_or_guard_is_found(tmp_path, text):
    done = check(tmp_path, {**SOUND, "wrong.h": text})
    assert done.returncode == 1
    assert "wrong.h" in done.stdout
