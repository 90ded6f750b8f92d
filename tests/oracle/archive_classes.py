#!/usr/bin/env python3
"""Starts Apache Kafka once and has Java keep the classes that it loaded (class data sharing). Each of the tests' many
starts of Kafka takes half the time with that archive. Nothing depends on it, and the benchmarks do not use it."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
import harness  # noqa: E402

with harness.workspace("classes") as folder, harness.Kafka(folder).format() as kafka:
    os.makedirs(os.path.dirname(harness.CLASS_ARCHIVE), exist_ok=True)
    unfinished = harness.CLASS_ARCHIVE + ".new"
    harness.JAVA.append(f"-XX:ArchiveClassesAtExit={unfinished}")
    kafka.start().stop(300)
    os.rename(unfinished, harness.CLASS_ARCHIVE)
