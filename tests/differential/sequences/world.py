"""What the actors of one generated sequence share: randomness, topics, group ids and the broker's last state."""

import random

from schema_wire import MESSAGES

from sequences import brokers
from sequences.session import DISCONNECT

STEPS = 80
ODD_SUFFIXES = ["", "", "", "", " with spaces\tand\nlines", "/../é\U0001f332", "\0%s{}", "x" * 400]


class World:
    def __init__(self, name):
        self.name = name
        self.random = random.Random(name)
        self.groups = []
        self.transactional_ids = []
        self.features = []  # "share" and "streams", if groups of these types take part
        self.topics = {}  # name -> partition count, as last created
        self.topic_ids = {name: f"<topic {name}>" for name in brokers.TOPIC_IDS}
        self.generations = {}  # classic group -> the last generation that a JoinGroup response had
        self.setup = []  # functions that run before the first action
        self.listeners = []  # functions that are called with each step and its response
        self.steps = []
        self.session = None

    def play(self, session, actions):
        """Runs the setup, and then picks from `actions`, which maps functions to weights."""
        self.session = session
        for function in self.setup:
            function()
        while actions and len(self.steps) < STEPS:
            self.weighted(actions)()

    def send(self, api, version=None, /, client="tester", until=None, connection=None, may_wait=False, **request):
        """Returns the response, or None if the broker holds it back. The default is a random version."""
        version = self.version(api) if version is None else version
        step = {"api": api, "version": version, "client": client, "request": request}
        options = {"until": until, "connection": connection, "may_wait": may_wait}
        step |= {name: value for name, value in options.items() if value}
        self.steps.append(step)
        step["observation"] = self.session.run(step)
        responses = step["observation"]["responses"]
        for number, response in responses.items():
            for listener in self.listeners:
                listener(self.steps[int(number)], response)
        return responses.get(str(len(self.steps) - 1))

    def disconnect(self, connection):
        self.send(DISCONNECT, 0, client=connection, connection=connection)

    def chance(self, probability):
        return self.random.random() < probability

    def pick(self, *values):
        return self.random.choice(values)

    def rarely(self, usual, *unusual, probability=0.06):
        return self.pick(*unusual) if self.chance(probability) else usual

    def weighted(self, weights):
        return self.random.choices(list(weights), list(weights.values()))[0]

    def some(self, values, most=3):
        """Between one and `most` of the values."""
        return self.random.sample(list(values), self.random.randint(1, min(most, len(values))))

    def version(self, api, first=None, last=None):
        """A version in the inclusive range, which defaults to all. Half of the time it is the last one."""
        message = MESSAGES["request", api]
        first, last = message.first if first is None else first, message.last if last is None else last
        return self.pick(last, self.random.randint(first, last))

    def add_group(self):
        self.groups.append(f"{self.name}-group{len(self.groups)}{self.pick(*ODD_SUFFIXES)}")
        return self.groups[-1]

    def add_transactional_id(self):
        self.transactional_ids.append(f"{self.name}-txn{len(self.transactional_ids)}{self.pick(*ODD_SUFFIXES)}")
        return self.transactional_ids[-1]

    def instance_ids(self, count):
        """None for each dynamic member. Now and then two static members have the same instance id."""
        ids = [f"~instance-{self.rarely(number, 0, probability=0.15)}" for number in range(count)]
        return [instance_id if self.chance(0.4) else None for instance_id in ids]

    def group(self, group_id):
        """The group's last description."""
        return self.session.state["groups"].get(group_id, {"group_state": "Dead", "members": []})

    def is_consumer_group(self, group_id):
        return "group_epoch" in self.group(group_id)

    def members(self, group_id):
        return {member["member_id"]: member for member in self.group(group_id)["members"]}

    def topic_id(self, name):
        return self.topic_ids.get(name, "<topic unknown>")

    def partitions(self, most=3):
        """Maps a few topics to partitions. Now and then one of them does not exist."""
        pairs = self.some([(topic, i) for topic, count in self.topics.items() for i in range(min(count, 3))], most)
        if self.chance(0.07):
            pairs.insert(self.pick(0, len(pairs)), self.pick(("absent", 0), (pairs[0][0], 99), (pairs[0][0], -1)))
        chosen = {}
        for topic, index in pairs:
            chosen.setdefault(topic, []).append(index)
        return chosen

    def member_identity(self, group_id):
        """The member id, instance id and generation or epoch for a commit. Some are stale, wrong or anonymous."""
        members = list(self.members(group_id).values())
        if not members or self.chance(0.1):
            return self.rarely(
                ("", None, -1), ("stranger", None, 1), ("", None, 0), ("", "stranger", -1), probability=0.2
            )
        member = self.pick(*members)
        instance_id = member.get("instance_id") or member.get("group_instance_id")
        epoch = member.get("member_epoch", self.generations.get(group_id, 0))
        return (
            self.rarely(member["member_id"], "stranger", "", self.pick(*members)["member_id"]),
            self.rarely(instance_id, None, "stranger"),
            self.rarely(epoch, epoch - 1, epoch - 1, epoch - 2, epoch + 1, -1, probability=0.25),
        )
