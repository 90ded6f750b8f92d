"""Gives a librdkafka client its bootstrap address back.

Kafka may list no broker in a Metadata response while it stops. librdkafka 2.16 then forgets its last broker, and
sometimes does not bootstrap again, even after metadata.recovery.rebootstrap.trigger.ms. rd_kafka_brokers_add() ends
that state. confluent-kafka does not expose the function, so it is called through ctypes.
"""

import ctypes

from confluent_kafka import cimpl


def add_bootstrap_address(client, address):
    library = ctypes.CDLL(cimpl.__file__)
    library.rd_kafka_brokers_add.argtypes = [ctypes.c_void_p, ctypes.c_char_p]
    # The rd_kafka_t pointer is the first field after the header of the client's Python object.
    handle = ctypes.c_void_p.from_address(id(client) + object.__basicsize__)
    if library.rd_kafka_brokers_add(handle, address.encode()) != 1:
        raise RuntimeError(f"librdkafka did not accept the address {address}")
