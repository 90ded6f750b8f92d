// The steps of the playground, and the parser of their text form.
//
// The text has one step per line. A step is a verb followed by NAME=VALUE arguments, separated by spaces:
//
//   append count=6 batch=2 every=1000 codec=none size=200
//   append text=the rest of the line
//   wait ms=30000
//   lookup offset=4
//   lookup time=2500
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "record/batch.h"

namespace cordwood::inspector::demos {

// These limits bound the time and the memory of a replay, and the size of its response.
inline constexpr std::size_t kMaxPlaygroundSteps = 100;
inline constexpr std::int64_t kMaxPlaygroundRecords = 500;
inline constexpr ByteCount kMaxPlaygroundValue{10'000};
inline constexpr ByteCount kMaxPlaygroundValues{500'000};  // all values together
inline constexpr DurationMs kMaxPlaygroundPause{86'400'000};
inline constexpr DurationMs kMaxPlaygroundWait{365 * 86'400'000LL};

struct AppendStep {
  std::int64_t count = 1;
  std::int64_t records_per_batch = 1;
  DurationMs pause{1000};  // the clock advances by this much before each batch
  record::Codec codec = record::Codec::none;
  ByteCount value_size{100};
  std::optional<std::string> text;  // the value of every record; without it, values are generated
};

struct WaitStep {
  DurationMs time;
};

struct OffsetLookupStep {
  Offset offset;
};

struct TimeLookupStep {
  DurationMs since_start;
};

using PlaygroundStep = std::variant<AppendStep, WaitStep, OffsetLookupStep, TimeLookupStep>;

// Blank lines are skipped. Fails with Errc::invalid, naming the step and its argument, if a step is malformed or
// exceeds a limit.
Result<std::vector<PlaygroundStep>> parse_playground_steps(std::string_view text);

}  // namespace cordwood::inspector::demos
