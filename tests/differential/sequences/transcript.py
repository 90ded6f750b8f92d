"""Records a sequence on one broker, replays it on another and describes the first difference.

A transcript is plain JSON: {"name", "groups", "transactional_ids", "features", "steps"}. Each step holds its
"observation".
"""

import contextlib
import json
import lzma

import harness

from sequences import deviations, kinds, known_differences
from sequences.session import Session
from sequences.world import World

MISSING = "<missing>"


def record(name, port):
    """Generates the sequence `name`, which is KIND-SEED. The generator reacts to this broker's responses."""
    world = World(name)
    actions = (kinds.KINDS | known_differences.KINDS)[name.rsplit("-", 1)[0]](world)
    with Session(port, world.groups, world.transactional_ids, world.features) as session:
        try:
            world.play(session, actions)
        except (harness.TestFailure, OSError) as error:
            error.add_note(f"while recording {name}:\n{listing(world.steps)}")
            raise
    return {part: getattr(world, part) for part in ("name", "groups", "transactional_ids", "features", "steps")}


def differences(expected, actual, path=""):
    """Yields (path, expected, actual) for the smallest parts that differ."""
    if isinstance(expected, dict) and isinstance(actual, dict):
        for key in {**expected, **actual}:
            yield from differences(expected.get(key, MISSING), actual.get(key, MISSING), f"{path}/{key[:60]}")
    elif isinstance(expected, list) and isinstance(actual, list) and len(expected) == len(actual):
        for index, (left, right) in enumerate(zip(expected, actual, strict=True)):
            yield from differences(left, right, f"{path}/{index}")
    elif expected != actual:
        yield path, expected, actual


def brief(value):
    """JSON with long strings cut short."""

    def cut(item):
        if isinstance(item, dict):
            return {cut(key): cut(inner) for key, inner in item.items()}
        if isinstance(item, list):
            return [cut(inner) for inner in item]
        return f"{item[:120]}...({len(item)} characters)" if isinstance(item, str) and len(item) > 300 else item

    return json.dumps(cut(value), ensure_ascii=False)


def listing(steps):
    lines = []
    for number, step in enumerate(steps):
        lines.append(f"{number:3} {step['api']} v{step['version']} from {step['client']}: {brief(step['request'])}")
        for answered, response in step.get("observation", {}).get("responses", {}).items():
            lines.append(f"      response to {answered}: {brief(response)}")
    return "\n".join(lines)


def replay(transcript, port, tally, product="cordwood"):
    """Yields (step number, report) for each step at which the broker differs from the transcript.

    The accepted differences, and the steps that they leave uncompared, go into `tally`.
    """
    steps = transcript["steps"]
    tally.add_sequence(transcript["name"], len(steps))
    with Session(port, transcript["groups"], transcript["transactional_ids"], transcript["features"]) as session:
        for number, step in enumerate(steps):
            request = f"{number:3} {step['api']} v{step['version']}: {brief(step['request'])}"
            try:
                actual = session.run(step)
            except (harness.TestFailure, OSError, KeyError, ValueError) as error:
                yield number, f"{request}\n  failed with {error!r}"
                return
            expected = deviations.Expectation(step["observation"])
            if product == "cordwood":
                expected = deviations.for_cordwood(steps, number, actual)
            for rule in expected.rules:
                is_last = expected.ends_comparison and rule == expected.rules[-1]
                tally.add_hit(transcript["name"], number, rule, len(steps) - number - 1 if is_last else 0)
            if found := list(differences(expected.observation, actual)):
                lines = (f"  {path}\n    Kafka:  {brief(a)}\n    tested: {brief(b)}" for path, a, b in found)
                yield number, "\n".join([request, *lines])
            if expected.ends_comparison:
                return


def first_difference(transcript, port, tally, product="cordwood"):
    """Returns the first item of replay(), or None."""
    with contextlib.closing(replay(transcript, port, tally, product)) as found:
        return next(found, None)


def failure_text(transcript, difference):
    number, report = difference
    return f"{listing(transcript['steps'][: number + 1])}\n\nThe first difference:\n{report}"


def save(transcript, file):
    """Compresses the transcript if the file's name ends in .xz. Equal transcripts give equal bytes."""
    data = json.dumps(transcript, separators=(",", ":")).encode()
    file.write_bytes(lzma.compress(data) if file.suffix == ".xz" else data)


def load(file):
    data = file.read_bytes()
    return json.loads(lzma.decompress(data) if file.suffix == ".xz" else data)
