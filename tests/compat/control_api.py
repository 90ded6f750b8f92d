"""Lists how running processes respond to each route and field of the control API, and what their ready lines hold."""

import contextlib
import http.client
import json
import subprocess
from urllib.parse import urlsplit

TIMEOUT_SECONDS = 180
FLAGS = ["--ephemeral", "--topic", "t", "--override", "log.cleanup.policy=compact,delete"]
FILTERS = {"api": "Produce", "topic": "t", "partition": 0, "client_id": "nobody", "broker": 1}
# Each call is a method, a path and a body. ID stands for the latest rule. Add calls, but change none.
CALLS = [
    *(("POST", f"/topics/t/{task}", body) for task in ("roll", "retain", "compact") for body in ({}, {"partition": 0})),
    ("POST", "/topics/absent/roll", {}),
    ("POST", "/topics/t/roll", {"partition": 1}),
    ("POST", "/topics/t/roll", {"no_such_field": 1}),
    ("POST", "/faults", {"action": "error", "error": "NOT_LEADER_OR_FOLLOWER", "count": 2, **FILTERS}),
    ("GET", "/faults", None),
    ("GET", "/faults/ID", None),
    ("POST", "/faults/ID/remove", {}),
    ("POST", "/faults", {"action": "delay", "delay_ms": 5, "client_id": "nobody", "count": None}),
    ("POST", "/faults", {"action": "disconnect", "client_id": "nobody"}),
    ("POST", "/faults", {"action": "drop_response", "api": "Produce"}),
    ("POST", "/faults/clear", {}),
    ("GET", "/faults/999", None),
]
BROKER_CALLS = [("POST", f"/brokers/{path}", {}) for path in ("2/stop", "2/start", "2/kill", "9/stop")]
PROCESSES = {
    "node": (["--faults"], CALLS),
    "cluster": (["--brokers", "2"], [CALLS[0], ("GET", "/faults", None), *BROKER_CALLS]),
}


def type_name(value):
    return type(value).__name__


def json_facts(path, value, show=json.dumps):
    """One fact for each field, so that a new field leaves all of them true."""
    if isinstance(value, dict):
        yield f"{path}: object"
        for name, field in value.items():
            yield from json_facts(f"{path}.{name}", field, type_name if name == "id" else show)
    elif isinstance(value, list):
        for item in value:
            yield from json_facts(f"{path}[]", item, show)
    else:
        yield f"{path}: {show(value)}"


def request(ready, method, path, body):
    """Returns the status, and the JSON value or else the text."""
    headers = {"Authorization": f"Bearer {ready['control_token']}", "Content-Type": "application/json"}
    address = urlsplit(ready["control_url"]).netloc
    with contextlib.closing(http.client.HTTPConnection(address, timeout=TIMEOUT_SECONDS)) as connection:
        connection.request(method, path, None if body is None else json.dumps(body), headers)
        response = connection.getresponse()
        text = response.read().decode()
    return response.status, json.loads(text) if "json" in response.getheader("Content-Type", "") else text


def process_facts(ready, calls):
    yield from json_facts("ready line", ready, type_name)
    yield f"wrong token: status {request(ready | {'control_token': 'wrong'}, *calls[0])[0]}"
    rule = None
    for method, path, body in calls:
        status, response = request(ready, method, path.replace("ID", str(rule)), body)
        call = f"{method} {path}" + ("" if body is None else f" {json.dumps(body)}")
        yield f"{call} status {status}"
        if status == http.HTTPStatus.OK:
            yield from json_facts(f"{call} response", response)
            rule = response.get("id") if (method, path) == ("POST", "/faults") else rule


def facts(binary):
    found = set()
    for name, (flags, calls) in PROCESSES.items():
        with subprocess.Popen([binary, *FLAGS, *flags], stdout=subprocess.PIPE) as process:
            try:
                ready = json.loads(process.stdout.readline())
                found |= {f"control {name} {fact}" for fact in process_facts(ready, calls)}
            finally:
                process.terminate()
        assert process.returncode == 0, f"the {name} exited with {process.returncode}"
    return found
