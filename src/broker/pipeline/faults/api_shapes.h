// Where the requests of each API have their topics, and which of their entries get a result in the response.
//
// Depths are those of protocol/request_outline.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/uuid.h"
#include "protocol/request_outline.h"

namespace cordwood::broker {

// What a rule can select in a request.
enum class TopicScope : std::uint8_t { none, topics, partitions };

// A topic or a partition as a request names it.
struct TopicEntry {
  std::string_view name;  // empty if the request has only the id
  Uuid id;                // zero if the request has only the name
  std::optional<std::int32_t> partition;
};

struct ApiShape {
  // The depth of the entries that a rule can select. `scope` must not be none.
  std::size_t selected_depth() const { return scope == TopicScope::partitions ? topic_depth + 1 : topic_depth; }
  // `entry` is at selected_depth(). Returns nullopt if it is about something other than a topic.
  std::optional<TopicEntry> topic_of(const protocol::EntryPath& entry) const;

  // When the whole request fails, each entry at this depth needs a result. Absent if the top-level error suffices.
  std::optional<std::size_t> result_depth;
  TopicScope scope = TopicScope::none;
  std::size_t topic_depth = 1;
  bool has_resource_types = false;  // as the APIs for configurations have
};

ApiShape shape_of(std::int16_t api_key, std::int16_t version);

// The widest scope among the versions of a served API.
TopicScope topic_scope_of(std::int16_t api_key);

}  // namespace cordwood::broker
