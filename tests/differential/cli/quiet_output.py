"""The intended differences between the stderr of Kafka's tools and ours. docs/reference/compat-commands.md lists them.

Text is removed only from Kafka's output, so a comparison fails if one of our commands prints it.
"""

import re

LOGGER_NAME = re.compile(r"[ \n]* \((?:org\.apache\.)?kafka\.[\w.$]+\)$", re.M)
ADVERTISEMENT = re.compile(r"^The consumer rebalance protocol \(KIP-848\) is production-ready! .*\n", re.M)

WARNING = r"^\[[-\d :,]+\] WARN \[.*\] "
MISSING = r"(?:UNKNOWN_TOPIC_OR_PARTITION|LEADER_NOT_AVAILABLE)"
MISSING_TOPICS = re.compile(
    WARNING + r"The metadata response from the cluster reported a recoverable issue with correlation id \d+ : "
    rf"\{{((?:[\w.-]+={MISSING}(?:, )?)+)\}}\n",
    re.M,
)
# Kafka's producer logs two lines for each retry.
NEW_LEADER_RETRY = re.compile(
    rf"{WARNING}Got error produce response .*, retrying .* Error: (?:{MISSING}|NOT_LEADER_OR_FOLLOWER)\n"
    rf"{WARNING}Received (?:invalid metadata|unknown topic or partition) error in produce request .*\n",
    re.M,
)


def without_loggers_and_advertisement(kafkas):
    return ADVERTISEMENT.sub("", LOGGER_NAME.sub("", kafkas))


def with_missing_topics_last(text):
    """Our commands hold these warnings back for a while, so they can follow other lines."""
    return MISSING_TOPICS.sub("", text) + "".join(match.group() for match in MISSING_TOPICS.finditer(text))


def aligned(kafkas, ours, list_topics):
    """Returns both texts without the intended differences. list_topics() names the topics that exist after the command.

    The warning about a missing topic is optional only if the topic has been created.
    """
    kafkas = NEW_LEADER_RETRY.sub("", without_loggers_and_advertisement(kafkas))
    missing = {entry.split("=")[0] for entries in MISSING_TOPICS.findall(kafkas) for entry in entries.split(", ")}
    if missing and not MISSING_TOPICS.search(ours) and missing <= set(list_topics()):
        kafkas = MISSING_TOPICS.sub("", kafkas)
    return with_missing_topics_last(kafkas), with_missing_topics_last(ours)
