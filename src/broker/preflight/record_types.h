// What Cordwood does with each record type that Kafka 4.4.0 writes to the metadata log and to internal topics.
//
// A metadata record of a type or version that is not listed here is rejected, because a snapshot would drop it. In
// the other logs such a record is preserved, because compaction goes by the key alone.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace cordwood::broker::preflight {

enum class Treatment : std::uint8_t {
  served,     // Cordwood acts on the record as Kafka does.
  preserved,  // Cordwood keeps the record's state for Kafka and reports it, but does not act on it.
  stateless,  // The record carries no state, so snapshots omit it, as Kafka's do.
};

struct RecordType {
  std::string_view topic;
  std::int16_t id = 0;    // Kafka's apiKey of the type, unique within the topic.
  std::string_view name;  // Kafka's name, without the suffix "Record", "Key" or "Value".
  Treatment treatment = Treatment::served;
  std::string_view feature = {};  // For preserved types, the feature that Cordwood lacks.
};

// The entries of one topic are adjacent.
std::span<const RecordType> record_types();

}  // namespace cordwood::broker::preflight
