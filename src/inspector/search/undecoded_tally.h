// Counts the records that might have matched a search if they could have been decoded. Thread safety: a plain value.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "inspector/api.h"

namespace cordwood::inspector {

class UndecodedTally {
 public:
  static constexpr std::size_t kMaxExamples = 3;

  void add(api::UndecodedRecord record) {
    ++total_;
    keep_example(std::move(record));
  }
  void add(const UndecodedTally& other) {
    total_ += other.total_;
    for (const api::UndecodedRecord& example : other.examples_) keep_example(example);
  }

  void describe(api::MatchPage& page) const {
    page.undecoded_total = total_;
    page.undecoded = examples_;
  }

 private:
  void keep_example(api::UndecodedRecord record) {
    const bool is_new = std::ranges::count(examples_, record.reason, &api::UndecodedRecord::reason) == 0;
    if (is_new && examples_.size() < kMaxExamples) examples_.push_back(std::move(record));
  }

  std::int64_t total_ = 0;
  std::vector<api::UndecodedRecord> examples_;  // with distinct reasons
};

}  // namespace cordwood::inspector
