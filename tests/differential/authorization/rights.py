"""Rights, and the principals that are generated from the rights that matter to an API."""

import itertools
from dataclasses import dataclass

TOPIC, GROUP, CLUSTER, TRANSACTION, TOKEN, USER = range(2, 8)
ALL, READ, WRITE, CREATE, DELETE, ALTER, DESCRIBE, CLUSTER_ACTION = range(2, 10)
DESCRIBE_CONFIGS, ALTER_CONFIGS, IDEMPOTENT_WRITE, CREATE_TOKENS, DESCRIBE_TOKENS, TWO_PHASE_COMMIT = range(10, 16)
ANY, LITERAL, PREFIXED = 1, 3, 4
DENY, ALLOW = 2, 3

# A right covers the resources whose names begin with OPEN, and the internal topics. Only a super user reaches HIDDEN.
OPEN, HIDDEN = ZONES = ("open", "hidden")
PATTERNS = {
    TOPIC: [(PREFIXED, OPEN), (PREFIXED, "__")],
    GROUP: [(PREFIXED, OPEN)],
    CLUSTER: [(LITERAL, "kafka-cluster")],
    TRANSACTION: [(PREFIXED, OPEN)],
    TOKEN: [(LITERAL, "*")],
    USER: [(PREFIXED, f"User:{OPEN}")],
}
RESOURCE_NAMES = dict(zip(PATTERNS, ["topic", "group", "cluster", "transaction", "token", "user"], strict=True))
OPERATION_NAMES = dict(
    enumerate(
        ["All", "Read", "Write", "Create", "Delete", "Alter", "Describe", "ClusterAction", "DescribeConfigs"]
        + ["AlterConfigs", "IdempotentWrite", "CreateTokens", "DescribeTokens", "TwoPhaseCommit"],
        ALL,
    )
)
OPERATIONS = {
    TOPIC: [READ, WRITE, CREATE, DELETE, ALTER, DESCRIBE, DESCRIBE_CONFIGS, ALTER_CONFIGS],
    GROUP: [READ, DELETE, DESCRIBE, DESCRIBE_CONFIGS, ALTER_CONFIGS],
    CLUSTER: [CREATE, DELETE, ALTER, DESCRIBE, CLUSTER_ACTION, DESCRIBE_CONFIGS, ALTER_CONFIGS, IDEMPOTENT_WRITE],
    TRANSACTION: [WRITE, DESCRIBE, TWO_PHASE_COMMIT],
    TOKEN: [DESCRIBE],
    USER: [CREATE_TOKENS, DESCRIBE_TOKENS],
}
# A right is a pair of a resource type and an operation.
EVERY_RIGHT = [(resource, operation) for resource, operations in OPERATIONS.items() for operation in operations]


@dataclass(frozen=True)
class Principal:
    """`rules` holds (permission, resource type, pattern type, name, operation) for each of its ACLs."""

    name: str
    rules: tuple = ()

    def acls(self):
        fields = ("permission_type", "resource_type", "resource_pattern_type", "resource_name", "operation")
        owner = {"principal": f"User:{self.name}", "host": "*"}
        return [{**owner, **dict(zip(fields, rule, strict=True))} for rule in self.rules]


def rules(permission, rights):
    return tuple(
        (permission, resource, *pattern, operation) for resource, operation in rights for pattern in PATTERNS[resource]
    )


def label(rights):
    return "_".join(RESOURCE_NAMES[resource] + OPERATION_NAMES[operation] for resource, operation in sorted(rights))


EVERYTHING = [(resource, ALL) for resource in PATTERNS]
ADMIN = Principal("admin")  # a super user that prepares and inspects the resources
SUPER = Principal("super", rules(DENY, EVERYTHING))
WILDCARD = Principal(
    "wildcard",
    tuple((ALLOW, resource, LITERAL, "*", ALL) for resource in PATTERNS if resource != CLUSTER)
    + rules(ALLOW, [(CLUSTER, ALL)])
    + tuple((DENY, resource, PREFIXED, HIDDEN, ALL) for resource in (TOPIC, GROUP, TRANSACTION)),
)


def only(rights):
    return Principal(f"only_{label(rights)}" if rights else "none", rules(ALLOW, sorted(rights)))


def principals_for(rights, with_each_right):
    """Returns the principals that try an API to which `rights` matter.

    Each subset of the rights shows which are sufficient. DENY of one over ALLOW of everything shows which are
    necessary. The principal with all other rights shows that none of those is a substitute.
    """
    subsets = [subset for size in range(len(rights) + 1) for subset in itertools.combinations(rights, size)]
    principals = [only(subset) for subset in subsets]
    principals += [Principal(f"denied_{label([r])}", rules(ALLOW, EVERYTHING) + rules(DENY, [r])) for r in rights]
    if rights:
        others = [right for right in EVERY_RIGHT if right not in rights]
        principals.append(Principal(f"without_{label(rights)}", rules(ALLOW, others)))
    if with_each_right:
        principals += [only([right]) for right in EVERY_RIGHT if right not in rights]
    return [*principals, WILDCARD, SUPER]
