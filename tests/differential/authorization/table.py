"""The table of rows, and the Turn through which a row sends its requests."""

from collections.abc import Callable
from dataclasses import dataclass

from harness import wait_until
from sequences.connection import CLOSED

from authorization.world import error_codes

# TOPIC_, GROUP_, CLUSTER_, TRANSACTIONAL_ID_ and DELEGATION_TOKEN_AUTHORIZATION_FAILED
DENIALS = {29, 30, 31, 53, 65}
COORDINATOR_LOAD_IN_PROGRESS = 14


@dataclass(frozen=True)
class Row:
    api: str
    rights: tuple
    play: Callable
    extra_versions: tuple
    is_never_denied: bool


ROWS = {}


def row(api, *rights, versions=(), never_denied=False):
    """Registers a function that takes a Turn. `versions` are tried beside the lowest and the highest one."""

    def register(play):
        assert api not in ROWS, f"{api} has two rows"
        ROWS[api] = Row(api, rights, play, versions, never_denied)
        return play

    return register


class Turn:
    """One principal's requests in one version of an API. The responses go to `results`."""

    def __init__(self, world, results, api, version, principal):
        self.world, self.results, self.api, self.version, self.principal = world, results, api, version, principal

    def record(self, case, response):
        key = (self.api, self.version, self.principal.name, case)
        assert key not in self.results, f"{key} occurs twice"
        self.results[key] = response

    def send(self, retry_on=COORDINATOR_LOAD_IN_PROGRESS, client="tester", **request):
        """Returns the response without recording it. The request is repeated while it gets the error `retry_on`."""

        def attempt():
            connection = self.world.connection(self.principal)
            connection.send(self.api, self.version, request, client)
            response = connection.receive()
            return retry_on not in error_codes(response) and response

        return wait_until(attempt, f"{self.api} to get past error {retry_on}")

    def call(self, case, **request):
        """For a request that changes nothing, or that may be denied only in part."""
        response = self.send(**request)
        self.record(case, response)
        return response

    def change(self, case, **request):
        """For a request that is allowed or denied as a whole. Returns whether it succeeded.

        If Cordwood denies it, the logs must stay where they were. Kafka is not checked, because it also writes in the
        background; a change of its state shows in the later responses.
        """
        before = None if self.world.is_kafka else self.world.log_positions()
        response = self.call(case, **request)
        errors = error_codes(response)
        if before and (errors & DENIALS or response is CLOSED) and (after := self.world.log_positions()) != before:
            self.record(f"{case}: the denied request moved a log", {"before": str(before), "after": str(after)})
        return not errors
