// Percentiles of durations in constant memory.
#pragma once

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>
#include <vector>

namespace cordwood::bench {

// Each power of two has 256 buckets, so a percentile is at most 0.4% too high. Thread safety: one thread.
class Histogram {
 public:
  void add(std::int64_t ns) {
    const auto value = static_cast<std::uint64_t>(std::max<std::int64_t>(ns, 0));
    const int shift = std::max(static_cast<int>(std::bit_width(value)) - kBits - 1, 0);
    ++counts_[(static_cast<std::size_t>(shift) << kBits) + (value >> shift)];
    ++total_;
  }

  void merge(const Histogram& other) {
    for (std::size_t bucket = 0; bucket < counts_.size(); ++bucket) counts_[bucket] += other.counts_[bucket];
    total_ += other.total_;
  }

  // Returns the smallest duration that `fraction` of the samples do not exceed, or 0 without samples.
  double percentile_us(double fraction) const {
    auto remaining = static_cast<std::int64_t>(std::ceil(fraction * static_cast<double>(total_)));
    std::size_t bucket = 0;
    while ((remaining -= counts_[bucket]) > 0) ++bucket;
    const std::size_t shift = std::max<std::size_t>(bucket >> kBits, 1) - 1;
    return static_cast<double>(((bucket - (shift << kBits) + 1) << shift) - 1) / 1e3;
  }

 private:
  static constexpr int kBits = 8;
  std::vector<std::int64_t> counts_ = std::vector<std::int64_t>(std::size_t{64} << kBits);
  std::int64_t total_ = 0;
};

}  // namespace cordwood::bench
