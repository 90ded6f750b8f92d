"""The kinds of sequences. Each function casts the actors and returns their actions with weights."""

import functools

from sequences import brokers, timeouts
from sequences.admin import Admin
from sequences.classic import ClassicMembers
from sequences.consumers import CONSUMER_MEMBER, ConsumerMembers
from sequences.offsets import Offsets
from sequences.producers import Producer
from sequences.transaction_tools import TransactionTools

FIXED_TOPICS = list(brokers.FIXED_TOPICS)
# The last one takes a backtracking matcher exponential time.
REGEXES = ["fixed-.*", "fixed-[ab]", "(?i)FIXED-\\pL", "fixed", "((.*)*)*fixed-c|(.*.*)*!"]


def scaled(actions, factor):
    return {action: weight * factor for action, weight in actions.items()}


def add_groups(world):
    """Returns the main group. Requests about offsets also use a second group and the empty group id."""
    main = world.add_group()
    world.add_group()
    world.groups.append("")
    return main


def transactional_actions(world, admin, level):
    world.setup.append(lambda: admin.set_transaction_version(level))
    worn = brokers.worn_transactional_id(world.name)
    ids = [world.add_transactional_id(), worn]
    world.transactional_ids.append(worn)
    world.random.shuffle(ids)
    # A client chooses its generation by the level, unless it is old or has not noticed a change.
    main, rival, other = (Producer(world, i, world.rarely(level, 3 - level, probability=0.25)) for i in [ids[0], *ids])
    idempotent = Producer(world, None, level)
    tools = TransactionTools(world, [main, main, other, idempotent])
    return {main.act: 40, rival.act: 3, other.act: 14, idempotent.act: 3, **tools.actions()}


def transactions(world, level):
    add_groups(world)
    offsets = Offsets(world)
    actions = transactional_actions(world, Admin(world, topic_count=2), level)
    return {**actions, **scaled(offsets.actions(), 0.4), offsets.fetch: 7}


def transactions_with_changes(world):
    """The level of transaction.version and the topics change while transactions are open."""
    add_groups(world)
    admin = Admin(world, topic_count=2)
    return {
        **transactional_actions(world, admin, level=world.pick(1, 2)),
        **scaled(Offsets(world).actions(), 0.5),
        lambda: admin.set_transaction_version(world.pick(1, 2)): 4,
        admin.delete_topic: 1.5,
        admin.create_topics: 2.5,
    }


def classic(world):
    world.topics |= brokers.FIXED_TOPICS
    members = ClassicMembers(world, add_groups(world), world.pick(2, 3, 3, 5))
    return {members.act: 70, **Offsets(world).actions()}


def consumer_members(world, topics, assignors, regex=None):
    return ConsumerMembers(world, world.groups[0], world.pick(2, 3, 3, 5), topics, assignors, regex)


def consumer(world):
    world.topics |= brokers.FIXED_TOPICS
    add_groups(world)
    assignors = world.pick([None], ["uniform"], ["range"], [None, "uniform", "range"])
    members = consumer_members(world, FIXED_TOPICS, assignors, world.pick(None, world.pick(*REGEXES)))
    return {members.act: 70, Admin(world).change_heartbeat_interval: 0.7, **Offsets(world).actions()}


def consumer_with_changes(world):
    """Topics grow, disappear and return. Their ids are random, so the uniform assignor gets only one of them."""
    add_groups(world)
    assignor = world.pick("uniform", "range")
    admin = Admin(world, topic_count=1 if assignor == "uniform" else 2)
    regex = world.pick(None, None, f"{world.name}-topic.*")
    members = consumer_members(world, admin.own_topics, [assignor], regex)
    changes = {admin.add_partitions: 4, admin.delete_topic: 1 if regex else 2, admin.create_topics: 0 if regex else 4}
    return {members.act: 60, **changes, **Offsets(world).actions()}


def mixed_members(world):
    """Returns an action of a group whose members use both protocols, so that it converts back and forth.

    Classic members have random ids, and only the range assignor is indifferent to those.
    """
    old = ClassicMembers(world, world.groups[0], world.pick(1, 2, 3))
    new = ConsumerMembers(world, world.groups[0], world.pick(1, 1, 2), FIXED_TOPICS, ["range"])

    def act():
        has_new = any(
            member.get("member_type") == CONSUMER_MEMBER for member in world.members(world.groups[0]).values()
        )
        joined = [member for member in new.members if member.epoch > 0]
        if joined and world.chance(0.1):
            new.leave(world.pick(*joined))
        else:
            (new.act if world.chance(0.4 if has_new else 0.13) else old.act)()
        old.settle_leader()

    return act


def migration(world):
    world.topics |= brokers.FIXED_TOPICS
    add_groups(world)
    return {mixed_members(world): 90, **Offsets(world).actions()}


def exactly_once(world):
    """Transactions commit offsets for the members of a group."""
    add_groups(world)
    admin = Admin(world, topic_count=1)
    actions = transactional_actions(world, admin, level=world.pick(1, 2))
    if world.chance(0.4):
        members = ClassicMembers(world, world.groups[0], 2)
    else:
        members = consumer_members(world, admin.own_topics, ["uniform"])
    offsets = Offsets(world)
    return {**actions, members.act: 40, **scaled(offsets.actions(), 0.5), offsets.fetch: 8}


def vanishing_members(world):
    world.setup += (functools.partial(script, timeouts.Script(world)) for script in timeouts.SCRIPTS)
    return {}


KINDS = {
    "transactions1": functools.partial(transactions, level=1),
    "transactions2": functools.partial(transactions, level=2),
    "transactions_with_changes": transactions_with_changes,
    "classic": classic,
    "consumer": consumer,
    "consumer_with_changes": consumer_with_changes,
    "migration": migration,
    "exactly_once": exactly_once,
    "vanishing_members": vanishing_members,
}
