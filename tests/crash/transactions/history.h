// What the clients of a workload have sent and been told, what a consumer finds afterwards, and whether the two agree.
// Everything here is plain data or a pure function.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/types.h"
#include "broker/handlers/transactional_requests_testing.h"

namespace cordwood::transaction_crash {

// Two partitions of an ordinary topic, and one of a compacted topic.
inline constexpr std::size_t kPartitionCount = 3;
inline constexpr std::size_t kCompactedPartition = 2;
TopicPartition data_partition(std::size_t index);

// Each transactional producer commits offsets for a group of its own.
inline constexpr std::size_t kTransactionalProducers = 3;

struct History {
  // One record. Its value is its index in `writes`.
  struct Write {
    std::size_t partition = 0;
    std::string key;
    std::optional<std::size_t> transaction;  // an index into `transactions`
    std::optional<std::int64_t> offset;      // once it is acknowledged
  };
  enum class Commit { not_requested, requested, acknowledged };
  // The offset that a transaction commits for its group is its index in `transactions`, so offsets only grow.
  struct Transaction {
    std::size_t producer = 0;
    Commit commit = Commit::not_requested;
    bool has_offset = false;
  };
  std::vector<Write> writes;  // in the order in which they were first sent
  std::vector<Transaction> transactions;
};

// The state of a broker whose coordinator reports no open transaction.
struct Observation {
  std::array<std::vector<broker::transactional_testing::FetchedRecord>, kPartitionCount> records;
  std::array<std::int64_t, kTransactionalProducers> group_offsets{};  // -1 for none
  // One sentence for each partition whose last stable offset is held back, and for each group with a pending offset.
  std::vector<std::string> unstable;
};

// Returns one line per violation. Each starts with its kind: "lost write", "duplicate", "aborted read",
// "torn transaction", "backward offset" or "hanging transaction".
std::vector<std::string> find_violations(const History& history, const Observation& observation);

}  // namespace cordwood::transaction_crash
