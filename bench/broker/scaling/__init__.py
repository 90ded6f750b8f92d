"""How the broker's cost grows with partitions, connections and record size, and how long a large broker takes to start.

curves.py        the CPU time of a constant load at each point of the three axes
idle_clients.py  the clients for the two loads in which most partitions or connections have nothing to do
life_cycle.py    creating, killing, starting and stopping 10,000 partitions
"""

from ..page import Page
from ..results import Results
from ..session import Session
from . import curves, life_cycle


def run(session: Session) -> None:
    curves.run(session)
    life_cycle.run(session)


def report(results: Results, page: Page) -> None:
    curves.report(results, page)
    life_cycle.report(results, page)
