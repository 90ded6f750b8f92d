"""The counters see costs that are planted in the broker, exactly."""

import time

import pytest
from costs import measure
from symbols import describe
from workloads import produce, woken_fetch


def costs_of(broker, workload=produce):
    return measure(broker, workload(broker))


@pytest.mark.parametrize(
    ("planted", "added"),
    [
        ("allocations", {"allocation": 6}),
        ("system call", {"getppid": 1}),
        ("other thread", {"allocation": 1, "getppid": 1, "futex": 2}),
    ],
)
def test_planted_costs_are_counted(start_traced, planted, added):
    plain = costs_of(start_traced()).per_round()
    expected = plain | {name: plain.get(name, 0) + count for name, count in added.items()}
    assert costs_of(start_traced(planted=planted)).per_round() == expected


def test_stacks_name_the_function_that_allocates(start_traced):
    stacks = costs_of(start_traced(planted="allocations", with_stacks=True)).stacks(depth=8)
    assert "plant_allocations" in stacks
    assert "src/net/" in stacks


def test_operator_new_is_counted(start_traced):
    """A preloaded library cannot call the program's own operator new, so this uses a request that builds containers."""
    broker = start_traced(with_stacks=True)
    connection = broker.connect()

    def list_configs():
        with broker.counting():
            connection.call("DescribeConfigs", 4, {"resources": [{"resource_type": 4, "resource_name": ""}]})

    allocations = measure(broker, list_configs).events.allocations
    innermost = describe(location for _, stack in allocations for location in stack[:2])
    assert any("operator new" in line for lines in innermost.values() for line in lines)


def test_a_pause_changes_nothing(start_traced):
    """The pause is longer than the fetch's max_wait_ms and than the delay of the broker's first periodic task."""
    expected = costs_of(start_traced(), woken_fetch).per_round()
    broker = start_traced()
    run_round = woken_fetch(broker)
    deliver, deliveries = broker.deliver, iter(range(1000))

    def deliver_and_pause(requests):
        deliver(requests)
        if next(deliveries) == 40:
            time.sleep(1.2)

    broker.deliver = deliver_and_pause
    assert measure(broker, run_round).per_round() == expected
