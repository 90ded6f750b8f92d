"""The records that the clients send: JSON events of a web shop, of about 500 bytes, keyed by customer.

Field names repeat and ids are random, so the records compress about as well as real ones do.
"""

import itertools
import json
import random
import uuid
from pathlib import Path

# Ten megabytes are more than any batch holds, so no codec sees an event twice.
COUNT = 20_000
FIRST_TIMESTAMP_MS = 1_700_000_000_000
ACTIONS = ("page_view", "search", "add_to_cart", "remove_from_cart", "checkout", "payment")
COUNTRIES = ("US", "DE", "GB", "FR", "IN", "BR", "JP", "CA")
CATEGORIES = ("books", "garden", "kitchen", "electronics", "toys", "clothing", "sports", "music")
SYSTEMS = ("Windows NT 10.0; Win64; x64", "Macintosh; Intel Mac OS X 10_15_7", "X11; Linux x86_64", "Linux; Android 14")


def make_event(source: random.Random, index: int) -> tuple[str, str]:
    customer = f"customer-{source.randrange(1_000_000):06}"
    items = [
        {
            "sku": f"SKU-{source.randrange(5000):05}",
            "category": source.choice(CATEGORIES),
            "quantity": source.randint(1, 3),
            "price": source.randrange(1, 200) - 0.01,
        }
        for _ in range(source.randint(1, 3))
    ]
    event = {
        "event_id": str(uuid.UUID(int=source.getrandbits(128), version=4)),
        "timestamp": FIRST_TIMESTAMP_MS + 3 * index + source.randrange(3),
        "action": source.choice(ACTIONS),
        "customer_id": customer,
        "country": source.choice(COUNTRIES),
        "path": f"/shop/{source.choice(CATEGORIES)}/products/{source.randrange(5000)}",
        "user_agent": f"Mozilla/5.0 ({source.choice(SYSTEMS)}) AppleWebKit/537.36 Chrome/{source.randint(118, 126)}.0",
        "items": items,
        "logged_in": source.random() < 0.7,
        "response_ms": round(source.lognormvariate(4, 0.7)),
    }
    return customer, json.dumps(event, separators=(",", ":"))


class Events:
    """Writes the events to `path`, one per line, with a tab between key and value. They are the same in every run."""

    def __init__(self, path: Path) -> None:
        source = random.Random(1)
        events = [make_event(source, index) for index in range(COUNT)]
        path.write_text("".join(f"{key}\t{value}\n" for key, value in events), encoding="ascii")
        self.path = path
        self._totals = [0, *itertools.accumulate(len(value) for _, value in events)]

    def value_bytes(self, records: int) -> int:
        """Returns the total size of the first values. A producer starts over after the last event."""
        passes, rest = divmod(records, COUNT)
        return passes * self._totals[-1] + self._totals[rest]
