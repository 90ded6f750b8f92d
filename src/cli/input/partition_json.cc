#include "cli/input/partition_json.h"

#include <fmt/format.h>

#include <utility>

#include "base/text/text_encoding.h"

namespace cordwood::cli {

Tried<void> check_json_version(const JsonValue& root) {
  const std::optional<JsonValue> version = TRY(root.optional_field("version"));
  if (!version) return {};
  const std::int32_t number = TRY(version->int32());
  if (number == 1) return {};
  return version->error(fmt::format("version {} is not supported. Use version 1.", number));
}

Tried<std::string> json_topic(const JsonValue& object) {
  const JsonValue field = TRY(object.field("topic"));
  const std::string topic = TRY(field.string());
  if (trim_blanks(topic).empty()) return field.error("the topic name is empty.");
  return std::string(trim_blanks(topic));
}

Tried<client::PartitionKey> json_partition(const JsonValue& object) {
  std::string topic = TRY(json_topic(object));
  const JsonValue partition = TRY(object.field("partition"));
  const std::int32_t number = TRY(partition.int32());
  return client::PartitionKey{std::move(topic), number};
}

JavaError repeated_partition_error(const JsonValue& object, const client::PartitionKey& partition) {
  return object.error(fmt::format("duplicate entry for partition {} of topic {}. List each partition once.",
                                  partition.second, quote_for_message(partition.first)));
}

}  // namespace cordwood::cli
