"""Locates the binary that the wheel contains."""

from pathlib import Path


def binary_path() -> Path:
    """Returns the path of the cordwood binary, which also provides Kafka's command-line tools."""
    return Path(__file__).absolute().parent / "bin" / "cordwood"
