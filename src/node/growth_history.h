// Estimates how fast a log directory grows from samples of its size.
//
// Retention makes the size a sawtooth: it rises for minutes, then drops by whole segments. Two arbitrary samples can
// therefore suggest any rate, and only the peaks fill a disk. The estimate splits the last hour into the recent 15
// minutes and the time before them:
//   - If the recent peak is higher than the earlier one, the rate is the difference divided by 15 minutes.
//   - Otherwise, if the recent trough is lower than the earlier one, the rate is negative in the same way.
//   - Otherwise it is 0.
// A history shorter than 30 minutes is split in the middle.
//
// Thread safety: one thread.
#pragma once

#include <deque>
#include <optional>

#include "base/types.h"

namespace cordwood::node {

class GrowthHistory {
 public:
  static constexpr DurationMs kWindow{3'600'000};
  static constexpr DurationMs kRecent{900'000};
  static constexpr DurationMs kMinHistory{30'000};

  // `time` must not be before that of the previous sample. Drops the samples that are older than kWindow.
  void add(MonotonicNs time, ByteCount size);
  void clear() { samples_.clear(); }

  // Absent until the samples span kMinHistory.
  std::optional<double> bytes_per_second() const;

 private:
  struct Sample {
    MonotonicNs time;
    ByteCount size;
  };

  std::deque<Sample> samples_;
};

}  // namespace cordwood::node
