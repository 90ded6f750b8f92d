"""A mock of Confluent's Schema Registry on loopback, for real serializers and for Cordwood's decoders.

    with MockRegistry(broker.address()) as registry:  # also writes the topic _schemas, unless the address is None
        schema_id = registry.register("orders-value", '"string"')
        value = framed(schema_id, b"\\x04hi")
        client = SchemaRegistryClient(registry.client_settings())

`certificate`, a security_keys.Certificate, turns on TLS, and `user_info`, as in "name:password", basic authentication.
Compatibility is not checked.
"""

import base64
import http.server
import json
import struct
import threading
from urllib.parse import unquote, urlsplit

import proto_text
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic
from harness import TIMEOUT_SECONDS

TOPIC = "_schemas"
CONTENT = ("schemaType", "references", "schema")


def framed(schema_id, payload):
    return struct.pack(">bi", 0, schema_id) + payload


def produce(address, topic, records):
    """Writes pairs of a key and a value to partition 0, and waits for their acknowledgement."""
    producer, errors = Producer({"bootstrap.servers": address, "linger.ms": 0}), []
    for key, value in records:
        producer.produce(topic, value, key, partition=0, on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(TIMEOUT_SECONDS) == 0 and not any(errors), errors


def _content(schema, schemaType="AVRO", references=(), **_):
    """Returns the members that identify a schema. Like a real registry, leaves out defaults and stores .proto text."""
    if schemaType == "PROTOBUF" and ";" not in schema and "{" not in schema:
        schema = proto_text.text_of(proto_text.FileDescriptorProto.FromString(base64.b64decode(schema)))
    members = zip(CONTENT, (schemaType != "AVRO" and schemaType, list(references or ()), schema), strict=True)
    return {name: value for name, value in members if value}


def _content_of(version):
    return {name: version[name] for name in CONTENT if name in version}


def _topic_record(version):
    key = {"keytype": "SCHEMA", "subject": version["subject"], "version": version["version"], "magic": 1}
    return json.dumps(key).encode(), json.dumps(version).encode()


class MockRegistry:
    """`versions` has the values of the records in _schemas, and `requests` the method and path of each request."""

    def __init__(self, broker_address=None, *, certificate=None, user_info=None):
        self.versions, self.requests = [], []
        self.certificate, self.user_info = certificate, user_info
        self._producer = broker_address and self._open_topic(broker_address)
        self._lock = threading.RLock()
        self._server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), _Handler)
        self._server.registry = self
        if certificate:
            self._server.socket = certificate.server_context().wrap_socket(self._server.socket, server_side=True)
        self.url = f"{'https' if certificate else 'http'}://127.0.0.1:{self._server.server_port}"
        threading.Thread(target=self._server.serve_forever, args=(0.01,), daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self._server.shutdown()
        self._server.server_close()
        self._producer = None

    def client_settings(self):
        """Returns the configuration of confluent_kafka's SchemaRegistryClient."""
        settings = {"url": self.url}
        if self.certificate:
            settings["ssl.ca.location"] = str(self.certificate.issuer.certificate)
        if self.user_info:
            settings["basic.auth.user.info"] = self.user_info
        return settings

    def register(self, subject, schema, schema_type="AVRO", references=()):
        """Returns the schema's id. A reference is a dict with `name`, `subject` and `version`."""
        return self._register(subject, _content(schema, schema_type, references))["id"]

    def topic_records(self):
        """Returns the key and value of each schema's record, for a test that writes _schemas without a broker."""
        return [_topic_record(version) for version in self.versions]

    def respond(self, method, path, body):
        """Returns the body of the response, or None if the registry has no such thing."""
        with self._lock:
            match method, path:
                case "GET", ["schemas", "ids", number]:
                    found = self._find(lambda each: str(each["id"]) == number)
                    return found and _content_of(found)
                case "GET", ["subjects", subject, "versions", number]:
                    return self._find(
                        lambda each: each["subject"] == subject and number in ("latest", str(each["version"]))
                    )
                case "POST", ["subjects", subject, "versions"]:
                    return {"id": self._register(subject, _content(**body))["id"]}
                case "POST", ["subjects", subject]:
                    return self._look_up(subject, _content(**body))
        return None

    def _find(self, condition):
        return next(filter(condition, reversed(self.versions)), None)

    def _look_up(self, subject, content):
        return self._find(lambda each: each["subject"] == subject and _content_of(each) == content)

    def _register(self, subject, content):
        with self._lock:
            if known := self._look_up(subject, content):
                return known
            same = self._find(lambda each: each["schema"] == content["schema"] and _content_of(each) == content)
            schema_id = same["id"] if same else max((each["id"] for each in self.versions), default=0) + 1
            name = {"subject": subject, "version": sum(each["subject"] == subject for each in self.versions) + 1}
            self.versions.append({**name, "id": schema_id, **content, "deleted": False})
            if self._producer:
                key, value = _topic_record(self.versions[-1])
                self._producer.produce(TOPIC, value, key)
                assert self._producer.flush(TIMEOUT_SECONDS) == 0
            return self.versions[-1]

    @staticmethod
    def _open_topic(address):
        admin = AdminClient({"bootstrap.servers": address})
        admin.create_topics([NewTopic(TOPIC, 1, config={"cleanup.policy": "compact"})])[TOPIC].result()
        producer = Producer({"bootstrap.servers": address, "linger.ms": 0})
        # A real topic has other records between the schemas.
        producer.produce(TOPIC, None, '{"keytype":"NOOP","magic":0}')
        producer.produce(TOPIC, '{"compatibilityLevel":"NONE"}', '{"keytype":"CONFIG","subject":null,"magic":0}')
        return producer


class _Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        registry = self.server.registry
        path = urlsplit(self.path).path
        registry.requests.append((self.command, path))
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"] or 0)) or "{}")
        expected = registry.user_info and "Basic " + base64.b64encode(registry.user_info.encode()).decode()
        if expected and self.headers["Authorization"] != expected:
            self.reply(401, {"error_code": 401, "message": "Unauthorized"})
        elif response := registry.respond(self.command, [unquote(part) for part in path.split("/")[1:]], body):
            self.reply(200, response)
        else:
            self.reply(404, {"error_code": 40403, "message": "Schema not found"})

    do_POST = do_GET

    def reply(self, status, body):
        data = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/vnd.schemaregistry.v1+json")
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def log_message(self, *_):
        pass
