"""Reads /metrics, and sets up a `--brokers` cluster whose groups lag behind partitions on other brokers."""

import re
import time
import urllib.request

import harness
import wire
from broker_process import BrokerProcess

DAY_MS = 86_400_000
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def page(url):
    with DIRECT.open(f"{url.rstrip('/')}/metrics", timeout=harness.TIMEOUT_SECONDS) as response:
        return response.read().decode()


def url_of(broker):
    return re.search(r"inspector at (http://[\d.:]+)", broker.output())[1]


def scrape(url):
    """Maps each series, spelled as on the page, to its value."""
    samples = [line.rsplit(" ", 1) for line in page(url).splitlines() if not line.startswith("#")]
    assert len(dict(samples)) == len(samples), "a series is listed twice"
    return {series: float(value) for series, value in samples}


def records(count, age_ms=0):
    return wire.batch([(b"key", b"value")] * count, base_timestamp=int(time.time() * 1000) - age_ms)


class MonitoredCluster(BrokerProcess):
    """Three brokers. Broker 1 coordinates all groups, once create() has been called for __consumer_offsets."""

    def __init__(self, directory, *options):
        settings = ["cordwood.inspector.listener=127.0.0.1:0", "cordwood.inspector.actions=true"]
        overrides = [word for setting in settings for word in ("--override", setting)]
        super().__init__(directory, "--brokers", "3", "--port", "0", "--log-format", "json", *overrides, *options)
        self.urls = {broker["id"]: broker["inspector_url"] for broker in self.ready["brokers"]}
        addresses = self.ready["bootstrap_servers"].split(",")
        self.ports = {number: int(address.rpartition(":")[2]) for number, address in enumerate(addresses, 1)}

    def create(self, topic, assignment, *configs):
        """Returns once every broker knows the topic, and the preferred leaders serve it."""
        options = [word for config in configs for word in ("--config", config)]
        self.tool("topics", "--create", "--topic", topic, "--replica-assignment", assignment, *options)
        series = f'cordwood_topic_problems{{topic="{topic}"}}'
        harness.wait_until(lambda: all(scrape(url).get(series) == 0 for url in self.urls.values()), topic)

    def produce(self, leader, topic, partition, batch):
        with wire.Connection(self.ports[leader]) as connection:
            assert wire.produce(connection, topic, partition, batch, acks=-1)[0] == 0

    def commit(self, group, topic, partition, offset):
        with wire.Connection(self.ports[1]) as connection:
            harness.wait_until(lambda: wire.commit_offset(connection, group, topic, partition, offset) == 0, "a commit")

    def stage_lagging_groups(self):
        """In `aging`, "late" has 10 unread records that are about to expire, and "lost" has lost 2 more."""
        self.create("__consumer_offsets", "1")
        self.create("aging", "2,3", f"retention.ms={10 * DAY_MS}")
        for partition, leader in enumerate((2, 3)):
            self.produce(leader, "aging", partition, records(9, age_ms=int(9.5 * DAY_MS)))
            self.commit("late", "aging", partition, 4)
        self.commit("lost", "aging", 0, 1)
        with wire.Connection(self.ports[2]) as connection:
            assert wire.delete_records(connection, "aging", 0, 3) == 0
