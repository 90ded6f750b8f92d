"""live_files copes with files that vanish between the listing and the read."""

import shutil

import live_files
import pytest


@pytest.fixture
def data(tmp_path):
    (tmp_path / "data/t-0").mkdir(parents=True)
    for name in ("0.log", "1.log"):
        (tmp_path / "data/t-0" / name).write_text(name)
    return tmp_path / "data"


def test_the_replacement_of_a_vanished_file_is_read(data):
    def read(path):
        if path.name == "1.log":
            path.rename(path.with_name("2.log"))
        return path.read_text()

    assert live_files.each(data, "*/*.log", read) == {data / "t-0/0.log": "0.log", data / "t-0/2.log": "1.log"}


def test_a_copy_keeps_nothing_of_a_directory_that_was_renamed_meanwhile(data, tmp_path):
    def copy_file(old, new):
        if old == data / "t-0/1.log":
            old.parent.rename(data / "t-1")
        shutil.copy(old, new)

    live_files.copy(data, tmp_path / "copy", copy_file)
    assert live_files.sizes(tmp_path, "copy/*/*") == {tmp_path / "copy/t-1/0.log": 5, tmp_path / "copy/t-1/1.log": 5}


def test_a_file_that_stays_missing_is_an_error(data):
    with pytest.raises(FileNotFoundError):
        live_files.retrying((data / "absent").read_bytes)
