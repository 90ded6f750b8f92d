"""Runs the commands of ../client_driver.py with a Python client: python_driver.py CLIENT ADDRESS."""

import asyncio
import importlib
import inspect
import os
import sys
import traceback

DRIVERS = {"librdkafka": "librdkafka_driver", "kafka-python": "kafka_python_driver", "aiokafka": "aiokafka_driver"}


async def main(client, address):
    commands = importlib.import_module(DRIVERS[client]).Commands(address)
    # The event loop keeps running between commands, because aiokafka works in background tasks.
    while line := await asyncio.to_thread(sys.stdin.readline):
        name, *args = line.split()
        try:
            result = getattr(commands, name)(*args)
            if inspect.isawaitable(result):
                result = await result
            print("ok", *(result or []), flush=True)
        except Exception as error:
            traceback.print_exc()
            print("error", *repr(error).split(), flush=True)
    os._exit(0)


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
