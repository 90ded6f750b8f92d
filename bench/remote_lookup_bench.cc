// Measures how the lookups of a remote read grow with the number of remote segments. The store takes no part.
//   remote_lookup_bench <segments> <lookups>
#include <functional>

#include "measuring.h"
#include "remote_log/reading/segment_chain.h"

namespace {
using namespace cordwood;

constexpr std::int64_t kOffsetsPerSegment = 1000;
constexpr std::int64_t kEpochs = 20;

// The record at offset N has the timestamp N. Only the last segment has aborted transactions, which is the worst case.
remote_log::LogHistory fill_catalog(remote_log::PartitionCatalog& catalog, std::int64_t segments, Random& random) {
  std::vector<storage::EpochEntry> epochs;
  for (std::int64_t i = 0; i < segments; ++i) {
    const Offset base{i * kOffsetsPerSegment};
    const Offset last = base + OffsetDelta{kOffsetsPerSegment - 1};
    const LeaderEpoch epoch{static_cast<std::int32_t>(i * kEpochs / segments)};
    if (epochs.empty() || epochs.back().epoch != epoch) epochs.push_back({epoch, base});
    const Uuid id{random.next(), random.next()};
    catalog.add({.partition = catalog.partition(),
                 .id = id,
                 .base_offset = base,
                 .last_offset = last,
                 .size = {1 * GiB},
                 .max_timestamp = {last.value},
                 .epochs = {{epoch, base}},
                 .txn_index_empty = i + 1 < segments});
    catalog.update({.partition = catalog.partition(), .id = id});
  }
  return {std::move(epochs), {segments * kOffsetsPerSegment}};
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) {
    std::fprintf(stderr, "usage: remote_lookup_bench <segments> <lookups>\n");
    return 1;
  }
  const std::int64_t segments = std::stoll(argv[1]);
  const std::int64_t lookups = std::stoll(argv[2]);
  bench::Surroundings around;
  remote_log::PartitionCatalog catalog({{1, 1}, {"bench", {0}}});
  const remote_log::SegmentChain chain(catalog, fill_catalog(catalog, segments, around.random));
  const Offset start{0};
  const Offset end{segments * kOffsetsPerSegment};

  const auto measure = [&](const char* name, const std::function<void(Offset)>& look_up) {
    std::vector<std::int64_t> ns;
    for (std::int64_t i = 0; i < lookups; ++i) {
      const Offset offset{static_cast<std::int64_t>(around.random.below(static_cast<std::uint64_t>(end.value)))};
      const MonotonicNs began = around.clock.monotonic();
      look_up(offset);
      ns.push_back((around.clock.monotonic() - began).value);
    }
    bench::report_latencies(name, std::move(ns));
  };
  measure("by offset", [&](Offset offset) { bench::must(chain.holding(offset)); });
  measure("by time", [&](Offset offset) {
    const remote_log::FoundSegment found = bench::must(chain.next_reaching({offset.value}, start, end)).value();
    bench::must(chain.require(start, found.segment.base_offset));
  });
  measure("largest timestamp", [&](Offset offset) {
    bench::must(chain.require(offset, end));
    bench::must(chain.with_max_timestamp(offset, end));
  });
  measure("next aborted transaction", [&](Offset offset) {
    const remote_log::FoundSegment found = bench::must(chain.next_with_txn_index(offset, end)).value();
    bench::must(chain.require(offset, found.segment.base_offset));
  });
  return 0;
}
