#include "history.h"

#include <fmt/format.h>

#include <utility>

namespace cordwood::transaction_crash {
namespace {

class HistoryCheck {
 public:
  HistoryCheck(const History& history, const Observation& observation)
      : history_(history),
        observation_(observation),
        found_(history.writes.size()),
        is_committed_(history.transactions.size()) {}

  std::vector<std::string> run() && {
    for (const std::string& unstable : observation_.unstable) report("hanging transaction", unstable);
    for (std::size_t partition = 0; partition < kPartitionCount; ++partition) read_partition(partition);
    decide_transactions();
    for (std::size_t write = 0; write < history_.writes.size(); ++write) check_write(write);
    for (std::size_t producer = 0; producer < kTransactionalProducers; ++producer) check_group_offset(producer);
    return std::move(violations_);
  }

 private:
  void report(std::string_view kind, std::string_view what) {
    violations_.push_back(fmt::format("{}: {}", kind, what));
  }
  bool is_visible(std::size_t write) const { return found_[write] != nullptr && !found_[write]->is_aborted; }

  std::string describe(std::size_t index) const {
    const History::Write& write = history_.writes[index];
    return fmt::format("write {} to {}{}", index, data_partition(write.partition).to_string(),
                       write.transaction ? fmt::format(" in transaction {}", *write.transaction) : "");
  }

  void read_partition(std::size_t partition) {
    std::int64_t last_offset = -1;
    for (const auto& record : observation_.records[partition]) {
      const std::size_t write = std::stoul(record.value);
      if (history_.writes.at(write).partition != partition) report("lost write", describe(write) + " is elsewhere");
      if (record.offset <= last_offset) {
        report("backward offset", fmt::format("{} is at {}, after {}", describe(write), record.offset, last_offset));
      }
      last_offset = record.offset;
      if (found_[write] == nullptr) {
        found_[write] = &record;
      } else {
        report("duplicate", fmt::format("{} is at {} and {}", describe(write), found_[write]->offset, record.offset));
      }
    }
  }

  // A commit without a response may have either outcome. Any visible part of it decides.
  void decide_transactions() {
    std::vector<bool> has_visible_part(history_.transactions.size());
    for (std::size_t write = 0; write < history_.writes.size(); ++write) {
      const std::optional<std::size_t> transaction = history_.writes[write].transaction;
      if (transaction && is_visible(write)) has_visible_part[*transaction] = true;
    }
    for (std::size_t index = 0; index < history_.transactions.size(); ++index) {
      const History::Transaction& transaction = history_.transactions[index];
      const bool is_seen =
          has_visible_part[index] || std::cmp_equal(observation_.group_offsets[transaction.producer], index);
      is_committed_[index] = transaction.commit == History::Commit::acknowledged ||
                             (transaction.commit == History::Commit::requested && is_seen);
    }
  }

  // Compaction may remove a record only in favour of a later one with its key that consumers see.
  bool is_superseded(std::size_t index) const {
    const History::Write& write = history_.writes[index];
    if (write.partition != kCompactedPartition) return false;
    for (std::size_t later = index + 1; later < history_.writes.size(); ++later) {
      const History::Write& other = history_.writes[later];
      if (other.partition == write.partition && other.key == write.key && is_visible(later)) return true;
    }
    return false;
  }

  void check_write(std::size_t index) {
    const History::Write& write = history_.writes[index];
    const bool is_aborted = write.transaction && !is_committed_[*write.transaction];
    if (is_aborted && is_visible(index)) report("aborted read", describe(index) + " is visible");
    if (!write.offset) return;
    if (found_[index] == nullptr) {
      const bool may_be_compacted = write.partition == kCompactedPartition && (is_aborted || is_superseded(index));
      if (!may_be_compacted) report("lost write", describe(index) + " was acknowledged");
    } else if (found_[index]->offset != *write.offset) {
      report("lost write", fmt::format("{} was acknowledged at {} and is at {}", describe(index), *write.offset,
                                       found_[index]->offset));
    } else if (!is_aborted && !is_visible(index)) {
      report("torn transaction", describe(index) + " is hidden, although the transaction is committed");
    }
  }

  void check_group_offset(std::size_t producer) {
    std::int64_t expected = -1;
    for (std::size_t index = 0; index < history_.transactions.size(); ++index) {
      const History::Transaction& transaction = history_.transactions[index];
      if (transaction.producer == producer && transaction.has_offset && is_committed_[index]) {
        expected = static_cast<std::int64_t>(index);
      }
    }
    const std::int64_t found = observation_.group_offsets[producer];
    if (found == expected) return;
    report(found < expected ? "backward offset" : "aborted read",
           fmt::format("the group of producer {} is at {} instead of {}", producer, found, expected));
  }

  const History& history_;
  const Observation& observation_;
  std::vector<const broker::transactional_testing::FetchedRecord*> found_;  // by write
  std::vector<bool> is_committed_;                                          // by transaction
  std::vector<std::string> violations_;
};

}  // namespace

TopicPartition data_partition(std::size_t index) {
  if (index == kCompactedPartition) return {"table", PartitionId{0}};
  return {"events", PartitionId{static_cast<std::int32_t>(index)}};
}

std::vector<std::string> find_violations(const History& history, const Observation& observation) {
  return HistoryCheck(history, observation).run();
}

}  // namespace cordwood::transaction_crash
