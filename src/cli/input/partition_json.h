// The fields that the JSON files of kafka-delete-records, kafka-leader-election and kafka-reassign-partitions share.
#pragma once

#include <string>
#include <variant>

#include "cli/input/json_file.h"
#include "client/admin/partition_leaders.h"

namespace cordwood::cli {

// Fails unless the "version" of the top-level object is 1 or missing.
Tried<void> check_json_version(const JsonValue& root);

// Returns the "topic" of an object. Blanks around it are dropped, because no topic name has any.
Tried<std::string> json_topic(const JsonValue& object);

// Returns the "topic" and "partition" of an object.
Tried<client::PartitionKey> json_partition(const JsonValue& object);

// Returns the error for an object that names the same partition as an earlier one.
JavaError repeated_partition_error(const JsonValue& object, const client::PartitionKey& partition);

}  // namespace cordwood::cli
