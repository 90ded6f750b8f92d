#include "offline/query/undecoded_records.h"

#include <fmt/format.h>

#include <algorithm>

#include "datadir/rendering.h"

namespace cordwood::offline {

bool UndecodedRecords::wants_example(std::string_view reason) const {
  return examples_.size() < kMaxReasons && std::ranges::count(examples_, reason, &Example::reason) == 0;
}

void UndecodedRecords::add(const TopicPartition& partition, Offset offset, std::string_view reason) {
  if (wants_example(reason)) {
    examples_.push_back({count_, fmt::format("{}@{}", partition.to_string(), offset), std::string(reason)});
  }
  ++count_;
}

void UndecodedRecords::append(const UndecodedRecords& later, std::int64_t count) {
  for (const Example& example : later.examples_) {
    if (example.index >= count || !wants_example(example.reason)) continue;
    examples_.push_back({count_ + example.index, example.place, example.reason});
  }
  count_ += count;
}

std::string UndecodedRecords::describe_reasons() const {
  std::string lines;
  for (const Example& example : examples_) {
    lines += fmt::format("  {}: ", example.place);
    append_for_terminal(lines, example.reason);
    lines += '\n';
  }
  return lines;
}

}  // namespace cordwood::offline
