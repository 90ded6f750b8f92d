"""Names the transcripts that are recorded in tests/golden/sequences. `run.py golden` records them again."""

from pathlib import Path

from sequences import kinds, known_differences

FOLDER = Path(__file__).resolve().parents[2] / "golden/sequences"

# Each kind uses its first seed that needs no rule of deviations.py, so every step is compared with Kafka's own result.
SEEDS = {"transactions_with_changes": 1, "classic": 1, "migration": 1, "streams_with_changes": 2}
GENERATED = [f"{kind}-{SEEDS.get(kind, 0)}" for kind in kinds.KINDS]
SCRIPTED = [f"{kind}-0" for kind in known_differences.KINDS]
NAMES = GENERATED + SCRIPTED


def file_of(name):
    return FOLDER / f"{name}.json.xz"
