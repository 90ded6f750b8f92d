// What the tests of the entry header share.
#pragma once

#include <gtest/gtest.h>
#include <poll.h>

#include <string>
#include <vector>

#include "base/log.h"
#include "cordwood/cordwood.h"
#include "io/temporary_directory_testing.h"

namespace cordwood::embedding {

using Lines = std::vector<std::string>;

// "OFFSET VALUE" for each record, and the name of the error code for a failure.
inline Lines lines_of(Reader& reader) {
  Lines lines;
  for (const Result<Record>& record : reader) {
    lines.push_back(record ? fmt::format("{} {}", record->offset, record->value.value_or("null"))
                           : to_string(record.error().code));
  }
  return lines;
}
inline Lines lines_of(Reader&& reader) {
  return lines_of(reader);
}

// Waits for a background thread, for two minutes at most.
template <class Condition>
bool becomes_true(Condition condition) {
  for (int attempt = 0; attempt < 12'000 && !condition(); ++attempt) ::poll(nullptr, 0, 10);
  return condition();
}

template <class T>
::testing::AssertionResult fails_with(const Result<T>& result, Errc code, std::string_view text) {
  if (result) return ::testing::AssertionFailure() << "it succeeded";
  if (result.error().code == code && result.error().message().contains(text)) return ::testing::AssertionSuccess();
  return ::testing::AssertionFailure() << to_string(result.error().code) << ": " << result.error().message();
}

class StoreFixture : public ::testing::Test {
 protected:
  Store open_store(Settings settings = {}) { return Store::open(directory_, {std::move(settings), &logger_}).value(); }

  // Makes retention and compaction run all the time.
  static Settings eager_background() {
    return {{"log.initial.task.delay.ms", "0"},
            {"log.retention.check.interval.ms", "10"},
            {"log.cleaner.backoff.ms", "10"}};
  }

  io::TemporaryDirectory root_;
  const std::string directory_ = root_ / "data";
  MemoryLogger logger_;
};

}  // namespace cordwood::embedding
