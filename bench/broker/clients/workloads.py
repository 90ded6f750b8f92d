"""The rows of the suite. Clients have their default settings unless a row or rounds.py names others."""

from dataclasses import dataclass, field

from ..peers import Settings
from .workers import JAVA, LIBRDKAFKA


@dataclass(frozen=True)
class Workload:
    """Consumers without producers read a topic from its start. Consumers with producers follow its end."""

    name: str
    title: str
    # For each client, in a round of --seconds 1. Unless the producers are paced, two cores take about that long.
    records: int
    library: str = JAVA
    producers: int = 1
    consumers: int = 0  # each is the only member of its group
    partitions: int = 6
    producer_settings: Settings = field(default_factory=dict)
    is_paced: bool = False
    records_per_transaction: int = 0
    uses_tls: bool = False

    @property
    def key(self) -> str:
        return f"clients/{self.name}"


def compressed(codec: str, records: int) -> Workload:
    """Compression limits the client, so the default linger.ms would send many batches before they are full."""
    settings = {"compression.type": codec, "linger.ms": "100"}
    return Workload(codec, f"Java producer, {codec}", records, producer_settings=settings)


DEFAULTS = [
    Workload("java-produce", "Java producer", 300_000),
    Workload("librdkafka-produce", "librdkafka producer", 400_000, LIBRDKAFKA),
    Workload("100-partitions", "Java producer, 100 partitions", 250_000, partitions=100),
    Workload("java-consume", "Java consumer", 600_000, producers=0, consumers=1),
    Workload("librdkafka-consume", "librdkafka consumer", 600_000, LIBRDKAFKA, producers=0, consumers=1),
    Workload("tailing", "10 Java consumers tail 10,000 records/s", 10_000, consumers=10, is_paced=True),
]
GZIP = compressed("gzip", 70_000)
CODECS = [GZIP, compressed("snappy", 200_000), compressed("lz4", 200_000), compressed("zstd", 120_000)]
OTHER_SETTINGS = [
    Workload(
        "java-produce-plain",
        "Java producer without idempotence",
        300_000,
        producer_settings={"enable.idempotence": "false"},
    ),
    Workload(
        "librdkafka-produce-idempotent",
        "librdkafka producer with idempotence",
        400_000,
        LIBRDKAFKA,
        producer_settings={"enable.idempotence": "true"},
    ),
    Workload(
        "transactions", "8 Java producers, transactions of 100 records", 8000, producers=8, records_per_transaction=100
    ),
    Workload("tls-produce", "Java producer over TLS", 160_000, uses_tls=True),
    Workload("tls-consume", "Java consumer over TLS", 600_000, producers=0, consumers=1, uses_tls=True),
]
SINGLE_NODE = [*DEFAULTS, *CODECS, *OTHER_SETTINGS]
REPLICATED = Workload("replicated", "Java producer, replication factor 3", 120_000)
