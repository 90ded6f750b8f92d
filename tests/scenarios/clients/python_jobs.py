"""Runs the jobs of ../job_driver.py with a Python client or with kcat: python_jobs.py CLIENT."""

import importlib
import json
import os
import sys
import threading
import traceback
from types import SimpleNamespace

MODULES = {"librdkafka": "librdkafka_jobs", "kafka-python": "kafka_python_jobs", "kcat": "kcat_jobs"}


def run(actions, job):
    error = ""
    try:
        getattr(actions, job.action)(job)
    except Exception as raised:
        traceback.print_exc()
        error = repr(raised)
    os.write(1, json.dumps({"id": job.id, "error": error}).encode() + b"\n")


def main(client):
    actions = importlib.import_module(MODULES[client])
    for line in sys.stdin:
        threading.Thread(target=run, args=(actions, SimpleNamespace(**json.loads(line)))).start()
    os._exit(0)


if __name__ == "__main__":
    main(sys.argv[1])
