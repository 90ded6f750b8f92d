// Kafka's scripts that have no counterpart here: each says what it is in Kafka, why it is not here, and what to use instead.
#include <fmt/format.h>

#include "cli/refused_tools.h"

namespace cordwood::cli {
namespace {

constexpr Grammar kRefusedGrammar{.habit = Habit::own, .usage = "[ARGUMENTS]"};

// `details` of the declaration is the whole answer.
int refuse(const Command& self, const Words&, Session& session) {
  session.err.print("{}: {}\n", self.kafka_name, self.details);
  return 1;
}

constexpr Command refused(std::string_view name, std::string_view kafka_name, std::string_view summary, std::string_view answer) {
  return {.name = name, .kafka_name = kafka_name, .summary = summary, .details = answer, .grammar = &kRefusedGrammar, .run = refuse,
          .is_available = false};
}

constexpr std::string_view kNeedsJava = "not available: needs Java";
constexpr std::string_view kRunConnect =
    "Kafka Connect needs Java. Run Kafka's own script, and set bootstrap.servers to the address of the Cordwood broker.";

constexpr Command kRefused[] = {
    refused("connect-distributed", "connect-distributed", kNeedsJava, kRunConnect),
    refused("connect-mirror-maker", "connect-mirror-maker", kNeedsJava, kRunConnect),
    refused("connect-plugin-path", "connect-plugin-path", kNeedsJava,
            "This tool inspects Kafka Connect plugins and needs Java. Run Kafka's own script."),
    refused("connect-standalone", "connect-standalone", kNeedsJava, kRunConnect),
    refused("jmx", "kafka-jmx", kNeedsJava,
            "Cordwood does not run on Java and has no JMX. Read its metrics from the /metrics HTTP endpoint."),
    refused("metadata-shell", "kafka-metadata-shell", "not available: use dump-log instead",
            "Cordwood has no metadata shell. Use kafka-dump-log --cluster-metadata-decoder to print a metadata "
            "snapshot or log, or 'cordwood inspect' to browse a data directory."),
    refused("run-class", "kafka-run-class", kNeedsJava,
            "Cordwood cannot run Java classes. Run 'cordwood help' to list the commands that replace Kafka's tools."),
    refused("streams-application-reset", "kafka-streams-application-reset", kNeedsJava,
            "This Kafka Streams tool needs Java. Run Kafka's own script, or use kafka-consumer-groups --reset-offsets"
            " and kafka-topics --delete."),
    refused("trogdor", "trogdor", kNeedsJava,
            "Trogdor is Kafka's own test framework and needs Java. Run Kafka's own script."),
    refused("verifiable-consumer", "kafka-verifiable-consumer", kNeedsJava,
            "This tool is part of Kafka's own tests and needs Java. Use kafka-console-consumer to read records."),
    refused("verifiable-producer", "kafka-verifiable-producer", kNeedsJava,
            "This tool is part of Kafka's own tests and needs Java. Use kafka-console-producer to send records."),
    refused("verifiable-share-consumer", "kafka-verifiable-share-consumer", kNeedsJava,
            "This tool is part of Kafka's own tests and needs Java. Use kafka-console-share-consumer to read records."),
};

}  // namespace

std::span<const Command> refused_commands() { return kRefused; }

}  // namespace cordwood::cli
