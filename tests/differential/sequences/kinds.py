"""The kinds of sequences. Each function casts the actors and returns their actions with weights."""

import functools

from sequences import brokers, share_scripts, timeouts
from sequences.admin import Admin
from sequences.classic import ClassicMembers
from sequences.consumers import CONSUMER_MEMBER, ConsumerMembers
from sequences.group_types import Visitors
from sequences.offsets import Offsets
from sequences.producers import Producer
from sequences.share_consumers import ShareConsumers
from sequences.share_groups import ShareMembers, ShareOffsets
from sequences.share_logs import ShareLogs
from sequences.share_state import ShareStateClient
from sequences.streams import StreamsMembers
from sequences.topologies import Topologies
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


def share_group(world):
    world.features.append("share")
    world.topics |= brokers.FIXED_TOPICS
    group_id = add_groups(world)
    common = [world.some(FIXED_TOPICS)] if world.chance(0.5) else None
    members = ShareMembers(world, group_id, [common or [FIXED_TOPICS[:1], FIXED_TOPICS[1:], FIXED_TOPICS]] * 5)
    return {**members.actions(), **ShareOffsets(world).actions(), **scaled(Offsets(world).actions(), 0.4)}


def share_group_with_changes(world):
    """Topics grow, disappear and return. Their ids are random, so no two members subscribe to the same one."""
    world.features.append("share")
    group_id = add_groups(world)
    admin = Admin(world, topic_count=2)
    first, second = ([topic] for topic in admin.own_topics)
    members = ShareMembers(world, group_id, world.pick([[first, second, first + second]], [[first], [second]]))
    changes = {admin.add_partitions: 5, admin.delete_topic: 3, admin.create_topics: 5}
    return {**members.actions(), **changes, **ShareOffsets(world).actions(), Offsets(world).delete_groups: 3}


def share_delivery(world, has_transactions=False, has_few_locks=False):
    world.features.append("share")
    group_id = world.add_group()
    admin = Admin(world, topic_count=world.pick(1, 1, 2), max_partitions=world.pick(1, 2))
    logs = ShareLogs(world, admin, has_transactions, batch_sizes=(7, 30, 45, 120) if has_few_locks else (1, 2, 3, 5, 9))
    consumers = ShareConsumers(world, group_id, logs, has_few_locks)
    return {**consumers.actions(), **logs.actions()}


def share_edge_cases(world):
    world.features.append("share")
    world.setup += (functools.partial(script, share_scripts.Script(world)) for script in share_scripts.SCRIPTS)
    return {}


def share_state(world):
    world.features.append("share")
    world.topics |= brokers.FIXED_TOPICS
    return ShareStateClient(world, world.add_group()).actions()


def streams(world):
    world.features.append("streams")
    world.topics |= brokers.FIXED_TOPICS
    group_id = add_groups(world)
    topologies = Topologies(world, FIXED_TOPICS, Admin(world, topic_count=world.pick(0, 1, 1)))
    members = StreamsMembers(world, group_id, world.pick(2, 3, 3, 5), topologies)
    return {**members.actions(), **scaled(Offsets(world).actions(), 0.7)}


def streams_exactly_once(world):
    """Transactions commit offsets for the members of a streams group."""
    world.features.append("streams")
    group_id = add_groups(world)
    admin = Admin(world, topic_count=2)
    actions = transactional_actions(world, admin, level=world.pick(1, 2))
    members = StreamsMembers(world, group_id, 2, Topologies(world, admin.own_topics, admin))
    offsets = Offsets(world)
    return {**actions, members.act: 45, **scaled(offsets.actions(), 0.5), offsets.fetch: 8}


def streams_with_changes(world):
    """Source topics grow, disappear and return, and so do internal topics."""
    world.features.append("streams")
    group_id = add_groups(world)
    admin = Admin(world, topic_count=2)
    topologies = Topologies(world, admin.own_topics, admin)
    # With endpoints, a missing topic soon ends the comparison (see deviations.py).
    members = StreamsMembers(world, group_id, world.pick(1, 2, 3), topologies, has_endpoints=world.chance(0.25))
    changes = {admin.add_partitions: 2, admin.delete_topic: 1.5, admin.create_topics: 5, topologies.delete_topic: 3}
    return {**members.actions(), **changes, **scaled(Offsets(world).actions(), 0.4)}


def streams_topologies(world):
    world.features.append("streams")
    world.topics |= brokers.FIXED_TOPICS
    topologies = Topologies(world, FIXED_TOPICS, Admin(world, topic_count=1))
    return {StreamsMembers(world, world.add_group(), 1, topologies).try_topology: 1}


def group_types(world):
    """Clients of all four types use one group id."""
    world.features += ["share", "streams"]
    world.topics |= brokers.FIXED_TOPICS
    visitors = Visitors(world, add_groups(world))
    return {**visitors.actions(), **Offsets(world).actions(), **scaled(ShareOffsets(world).actions(), 0.6)}


def vanishing_share_and_streams_members(world):
    world.features += ["share", "streams"]
    scripts = timeouts.SHARE_AND_STREAMS_SCRIPTS
    world.setup += (functools.partial(script, timeouts.Script(world)) for script in scripts)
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
    "share_group": share_group,
    "share_group_with_changes": share_group_with_changes,
    "share_delivery": share_delivery,
    "share_transactions": functools.partial(share_delivery, has_transactions=True),
    "share_few_locks": functools.partial(share_delivery, has_few_locks=True),
    "share_edge_cases": share_edge_cases,
    "share_state": share_state,
    "streams": streams,
    "streams_with_changes": streams_with_changes,
    "streams_exactly_once": streams_exactly_once,
    "streams_topologies": streams_topologies,
    "group_types": group_types,
    "vanishing_share_and_streams_members": vanishing_share_and_streams_members,
}
