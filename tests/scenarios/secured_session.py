"""A connection over SASL_SSL with the requests that administer ACLs, users, quotas and tokens.

It works with Cordwood and with Kafka. Methods that change something assert that they succeed.
"""

import base64
import secrets
import time

import wire
from sasl_client import SaslConnection, salted_password

MECHANISM = "SCRAM-SHA-512"
SCRAM_SHA_512 = 2
AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID = 2, 3, 4, 5
ALL, READ, WRITE, CREATE = 2, 3, 4, 5
LITERAL, PREFIXED = 3, 4
DENY, ALLOW = 2, 3
TOPIC_AUTHORIZATION_FAILED = 29


class LoginFailedError(Exception):
    pass


def acl(user, operation, name, resource=TOPIC, pattern=LITERAL, permission=ALLOW):
    return {
        "resource_type": resource,
        "resource_name": name,
        "resource_pattern_type": pattern,
        "principal": f"User:{user}",
        "host": "127.0.0.1",
        "operation": operation,
        "permission_type": permission,
    }


def acl_filter(entry):
    return {
        "resource_type_filter": entry["resource_type"],
        "resource_name_filter": entry["resource_name"],
        "pattern_type_filter": entry["resource_pattern_type"],
        "principal_filter": entry["principal"],
        "operation": entry["operation"],
        "permission_type": entry["permission_type"],
    }


def scram_upsertion(user, password):
    salt = secrets.token_bytes(16)
    salted = salted_password(MECHANISM, password, salt, 4096)
    return {"name": user, "mechanism": SCRAM_SHA_512, "iterations": 4096, "salt": salt, "salted_password": salted}


def quota_entry(user, key, value):
    """A value of None removes the quota."""
    operation = {"key": key, "value": value or 0, "remove": value is None}
    return {"entity": [{"entity_type": "user", "entity_name": user}], "ops": [operation]}


def assert_no_errors(entries):
    assert entries
    assert [entry["error_code"] for entry in entries] == [0] * len(entries), entries


class Session(SaslConnection):
    """Raises LoginFailedError if the broker rejects the credentials."""

    def __init__(self, port, ca, user, password, scram_extensions=""):
        super().__init__(port, tls=ca.client_context())
        if self.log_in(MECHANISM, user, password, scram_extensions)["error_code"] != 0:
            self.close()
            raise LoginFailedError(user)

    @classmethod
    def with_token(cls, port, ca, token):
        return cls(port, ca, token["token_id"], base64.b64encode(token["hmac"]).decode(), ",tokenauth=true")

    def add_acls(self, *entries):
        assert_no_errors(self.call("CreateAcls", 3, creations=list(entries))["results"])

    def remove_acl(self, entry):
        (result,) = self.call("DeleteAcls", 3, filters=[acl_filter(entry)])["filter_results"]
        assert (result["error_code"], len(result["matching_acls"])) == (0, 1), result

    def set_user(self, user, password):
        upsertions = [scram_upsertion(user, password)]
        assert_no_errors(self.call("AlterUserScramCredentials", 0, upsertions=upsertions)["results"])

    def remove_user(self, user):
        deletions = [{"name": user, "mechanism": SCRAM_SHA_512}]
        assert_no_errors(self.call("AlterUserScramCredentials", 0, deletions=deletions)["results"])

    def set_quota(self, user, key, value):
        assert_no_errors(self.call("AlterClientQuotas", 1, entries=[quota_entry(user, key, value)])["entries"])

    def create_token(self):
        token = self.call("CreateDelegationToken", 3, max_lifetime_ms=-1)
        assert_no_errors([token])
        return token

    def rules(self):
        """Returns all ACLs, users and quotas in a form that can be compared."""
        acls = self.call(
            "DescribeAcls", 3, resource_type_filter=1, pattern_type_filter=1, operation=1, permission_type=1
        )
        users = self.call("DescribeUserScramCredentials", 0, users=[])
        quotas = self.call("DescribeClientQuotas", 1)
        assert_no_errors([acls, users, quotas])
        return (
            {
                (resource["resource_type"], resource["resource_name"], resource["pattern_type"], *entry.values())
                for resource in acls["resources"]
                for entry in resource["acls"]
            },
            {result["user"] for result in users["results"]},
            {
                (entry["entity"][0]["entity_name"], value["key"], value["value"])
                for entry in quotas["entries"]
                for value in entry["values"]
            },
        )

    def create_topic(self, name, partitions=1, version=7):
        """Returns the response."""
        topics = [{"name": name, "num_partitions": partitions, "replication_factor": -1}]
        return self.call("CreateTopics", version, topics=topics)

    def produce(self, topic, size=1, partition=0):
        """Returns the error code and the throttle time."""
        records = wire.batch([(None, b"x" * size)], base_timestamp=int(time.time() * 1000))
        response = self.call("Produce", 9, wire.produce_request(topic, partition, records, -1), timeout_ms=60_000)
        return wire.produce_result(response)[0], response["throttle_time_ms"]
