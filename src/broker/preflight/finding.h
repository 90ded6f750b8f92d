// One result of the preflight check (preflight.h): state that Cordwood cannot honour, or preserves without serving.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "io/file_system.h"

namespace cordwood::broker::preflight {

// Ascending: each level includes the consequences of the one before.
enum class Impact : std::uint8_t {
  note,          // The start reports it by itself, so only tools print the finding.
  warning,       // The start logs it once and continues.
  stops_broker,  // Stops the broker and tools that write to the metadata log. Partition logs may still be changed.
  stops_all,     // Stops every writer.
};

struct Finding {
  Impact impact = Impact::warning;
  std::string kind;               // A stable name for scripts, such as "tiered_topics".
  io::Path path = {};             // The file or directory concerned. Empty for settings of server.properties.
  std::string cause = {};         // What was found and where, without a final period.
  std::string way_out = {};       // What to do next, as whole sentences. May be empty for notes and warnings.
  Errc code = Errc::unsupported;  // The error code of a rejection.

  bool rejects_start() const { return impact >= Impact::stops_broker; }

  // Returns the cause followed by the way out.
  std::string text() const;
};

using Findings = std::vector<Finding>;

// Fails if any finding has at least the impact `threshold`. The error lists all such findings, one per line.
Result<void> reject_at(Impact threshold, std::span<const Finding> findings);

// Returns "1 topic" or "2 topics".
std::string count_of(std::size_t count, std::string_view noun);

// Returns "a, b, c". A long list is cut off and ends with "and 12 more".
std::string list_of(std::span<const std::string> names);

}  // namespace cordwood::broker::preflight
