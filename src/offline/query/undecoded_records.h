// Counts the records that `find` could not decode, and keeps the first reasons. Thread safety: a value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"

namespace cordwood::offline {

class UndecodedRecords {
 public:
  static constexpr std::size_t kMaxReasons = 3;

  void add(const TopicPartition& partition, Offset offset, std::string_view reason);
  // Adds the first `count` records of `later`, which come after those of this object.
  void append(const UndecodedRecords& later, std::int64_t count);

  std::int64_t count() const { return count_; }
  // Returns a line such as "  orders-0@17: schema 9 is unknown" for each of the first distinct reasons.
  std::string describe_reasons() const;

 private:
  struct Example {
    std::int64_t index = 0;  // among the counted records
    std::string place;
    std::string reason;
  };
  bool wants_example(std::string_view reason) const;

  std::int64_t count_ = 0;
  std::vector<Example> examples_;
};

}  // namespace cordwood::offline
