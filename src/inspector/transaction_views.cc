#include "inspector/transaction_views.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "base/text/strings.h"
#include "broker/metadata/topic_name.h"
#include "inspector/sources/group_facts.h"
#include "inspector/views/partition_files.h"
#include "record/batch.h"

namespace cordwood::inspector {
namespace {

using broker::transactions::TransactionState;
using broker::transactions::TransactionView;

constexpr std::size_t kMaxOpenPerPartition = 100;
constexpr std::size_t kMaxOpenPerId = 500;

// The coordinator's entries for some producers, as of one moment.
class KnownProducers {
 public:
  // Each item has a `producer_id`.
  template <class Items>
  KnownProducers(Source& source, const Items& items) : placement_(source.placement()) {
    std::set<ProducerId> wanted;
    for (const auto& item : items) wanted.insert(item.producer_id);
    if (wanted.empty()) return;
    TransactionalIds found = source.transactional_ids(
        [&](const broker::transactions::Transaction& transaction) { return wanted.contains(transaction.producer.id); });
    warnings_ = std::move(found.warnings);
    for (TransactionView& view : found.ids) {
      const ProducerId id = view.transaction.producer.id;
      by_producer_.emplace(id, std::move(view));
    }
  }

  // Returns null for a producer that the coordinator does not know.
  const TransactionView* find(ProducerId id) const {
    const auto found = by_producer_.find(id);
    return found == by_producer_.end() ? nullptr : &found->second;
  }

  api::TransactionStanding standing_of(const broker::OpenTransaction& open) const {
    const TransactionView* known = find(open.producer_id);
    if (known != nullptr && known->transaction.contains(open.partition)) return api::TransactionStanding::coordinated;
    return why_unsure(open.partition) ? api::TransactionStanding::unknown : api::TransactionStanding::hanging;
  }

  // Returns why a transaction in `partition` that no known coordinator has open may still end, if there is a reason.
  std::optional<std::string> why_unsure(const TopicPartition& partition) const {
    if (!warnings_.empty()) return warnings_.front();
    const std::optional<NodeId> leader = placement_.leader_of(partition);
    if (!placement_.in_cluster || leader == placement_.self) return std::nullopt;
    if (!leader) return "the partition has no leader";
    return fmt::format("this replica may not have fetched the marker yet; see the leader, broker {}", leader->value);
  }

 private:
  Placement placement_;
  std::map<ProducerId, TransactionView> by_producer_;
  std::vector<std::string> warnings_;
};

// A transaction that ends between the reads of its partition and of its coordinator looks as if it were hanging.
// Reading the partition again afterwards tells the two apart.
void drop_ended_transactions(Source& source, const KnownProducers& known, std::vector<broker::OpenTransaction>& open) {
  if (source.mode() != api::Mode::broker) return;
  std::map<TopicPartition, std::vector<broker::OpenTransaction>> read_again;
  std::erase_if(open, [&](const broker::OpenTransaction& suspect) {
    if (known.standing_of(suspect) != api::TransactionStanding::hanging) return false;
    const auto [current, is_new] = read_again.try_emplace(suspect.partition);
    if (const auto log = is_new ? source.log(suspect.partition) : nullptr) {
      current->second = broker::open_transactions_in(*log);
    }
    return !std::ranges::binary_search(current->second, suspect.first_offset, {},
                                       &broker::OpenTransaction::first_offset);
  });
}

std::string explain_effect(const broker::OpenTransaction& open) {
  if (open.partition.topic == broker::metadata::kConsumerOffsets) {
    return "Its offset commits are pending. Consumers that request stable offsets for those partitions have to wait.";
  }
  if (!open.is_earliest) return "An earlier transaction holds back the last stable offset.";
  return "This transaction holds back the last stable offset, so read_committed consumers cannot read its first offset "
         "or anything after it.";
}

std::string explain_standing(api::TransactionStanding standing, const KnownProducers& known,
                             const broker::OpenTransaction& open) {
  const TransactionView* view = known.find(open.producer_id);
  if (standing == api::TransactionStanding::unknown) {
    return fmt::format("It is not known whether a coordinator will end it, because {}.",
                       known.why_unsure(open.partition).value_or(""));
  }
  if (standing == api::TransactionStanding::hanging) {
    return fmt::format("It is hanging: {}, so no timeout will end it.",
                       view == nullptr ? "the coordinator does not know its producer"
                                       : "its producer has no open transaction that includes this partition");
  }
  if (view->transaction.is_completing())
    return "Its outcome is decided, but the coordinator has not written the marker yet.";
  return fmt::format("The coordinator will abort it unless the producer ends it within {} of its start.",
                     duration_words(view->transaction.timeout));
}

api::OpenTransaction open_transaction_row(const broker::OpenTransaction& open, const KnownProducers& known) {
  api::OpenTransaction row;
  row.topic = open.partition.topic;
  row.partition = open.partition.partition.value;
  row.producer_id = open.producer_id.value;
  row.producer_epoch = open.producer_epoch.value;
  row.first_offset = open.first_offset.value;
  row.last_write_ms = known_time(open.last_write);
  row.holds_last_stable = open.is_earliest;
  row.blocked_offsets =
      std::max<std::int64_t>(record::subtract_wrapping(open.high_watermark.value, open.first_offset.value), 0);
  row.standing = known.standing_of(open);
  if (const TransactionView* view = known.find(open.producer_id)) {
    row.transactional_id = view->transactional_id;
    if (row.standing == api::TransactionStanding::coordinated && view->transaction.started_at) {
      row.started_ms = view->transaction.started_at->value;
    }
  }
  row.says = explain_effect(open) + " " + explain_standing(row.standing, known, open);
  return row;
}

void sort_by_urgency(std::vector<broker::OpenTransaction>& open, const KnownProducers& known) {
  const auto rank = [&](const broker::OpenTransaction& one) {
    return std::tuple<bool, bool, const TopicPartition&, Offset>(
        known.standing_of(one) != api::TransactionStanding::hanging, !one.is_earliest, one.partition, one.first_offset);
  };
  std::ranges::sort(open, [&](const auto& a, const auto& b) { return rank(a) < rank(b); });
}

std::vector<api::OpenTransaction> open_transaction_rows(const std::vector<broker::OpenTransaction>& open,
                                                        const KnownProducers& known, Page page) {
  std::vector<api::OpenTransaction> rows;
  for (std::size_t i = page.from; i < page.end(open.size()); ++i) rows.push_back(open_transaction_row(open[i], known));
  return rows;
}

api::TransactionRow transaction_row(const TransactionView& view, const Placement& placement, TimestampMs now) {
  const broker::transactions::Transaction& transaction = view.transaction;
  api::TransactionRow row;
  row.id = view.transactional_id;
  row.state = name_of(transaction.state);
  row.open = transaction.is_open();
  row.producer_id = transaction.producer.id.value;
  row.producer_epoch = transaction.producer.epoch.value;
  row.timeout_ms = transaction.timeout.value;
  if (transaction.started_at) row.started_ms = transaction.started_at->value;
  if (row.open && row.started_ms) {
    row.age_ms = std::max<std::int64_t>(record::subtract_wrapping(now.value, *row.started_ms), 0);
  }
  row.updated_ms = transaction.updated_at.value;
  row.partitions = std::ssize(transaction.partitions);
  if (const auto coordinator = placement.coordinator_of(broker::metadata::kTransactionState, row.id)) {
    row.coordinator = coordinator->value;
  }
  return row;
}

std::string explain_state(TransactionState state, const api::TransactionRow& row) {
  switch (state) {
    case TransactionState::empty:
      return "The producer has not started a transaction.";
    case TransactionState::ongoing: {
      const std::int64_t age_ms = row.age_ms.value_or(0);
      if (age_ms > row.timeout_ms) {
        return "The transaction has exceeded its timeout. A running coordinator will abort it at its next check.";
      }
      return fmt::format(
          "The transaction is open. The coordinator will abort it unless the producer ends it within {}.",
          duration_words(DurationMs{row.timeout_ms - age_ms}));
    }
    case TransactionState::prepare_commit:
      return "The transaction is committed, but the coordinator has not written all of its markers yet.";
    case TransactionState::prepare_abort:
      return "The transaction is aborted, but the coordinator has not written all of its markers yet.";
    case TransactionState::complete_commit:
      return "The last transaction was committed.";
    case TransactionState::complete_abort:
      break;
  }
  return "The last transaction was aborted.";
}

}  // namespace

api::OpenTransactionPage view_open_transactions(Source& source, Page page) {
  OpenTransactions found = source.open_transactions();
  std::vector<broker::OpenTransaction>& open = found.transactions;
  const KnownProducers known(source, open);
  drop_ended_transactions(source, known, open);
  sort_by_urgency(open, known);

  api::OpenTransactionPage result;
  result.total = std::ssize(open);
  result.hanging = std::ranges::count(open, api::TransactionStanding::hanging,
                                      [&](const broker::OpenTransaction& one) { return known.standing_of(one); });
  result.rows = open_transaction_rows(open, known, page);
  result.next = page.next(open.size());
  result.unchecked_partitions = found.unchecked_partitions;
  result.warnings = std::move(found.warnings);
  return result;
}

std::vector<api::OpenTransaction> view_open_transactions_in(Source& source, const storage::PartitionLog& log) {
  std::vector<broker::OpenTransaction> open = broker::open_transactions_in(log);
  if (open.size() > kMaxOpenPerPartition) open.resize(kMaxOpenPerPartition);
  const KnownProducers known(source, open);
  drop_ended_transactions(source, known, open);
  return open_transaction_rows(open, known, {0, kMaxOpenPerPartition});
}

api::TransactionPage view_transactions(Source& source, std::string_view search, Page page, TimestampMs now) {
  TransactionalIds found = source.transactional_ids([](const auto& /*transaction*/) { return true; });
  std::vector<TransactionView>& ids = found.ids;
  if (const std::string wanted = to_ascii_lower(search); !wanted.empty()) {
    std::erase_if(ids, [&](const auto& view) { return !to_ascii_lower(view.transactional_id).contains(wanted); });
  }
  const auto first_idle =
      std::stable_partition(ids.begin(), ids.end(), [](const auto& view) { return view.transaction.is_open(); });
  std::stable_sort(ids.begin(), first_idle,
                   [](const auto& a, const auto& b) { return a.transaction.started_at < b.transaction.started_at; });

  const Placement placement = source.placement();
  api::TransactionPage result;
  result.total = std::ssize(ids);
  result.open = first_idle - ids.begin();
  for (std::size_t i = page.from; i < page.end(ids.size()); ++i)
    result.rows.push_back(transaction_row(ids[i], placement, now));
  result.next = page.next(ids.size());
  result.warnings = std::move(found.warnings);
  return result;
}

Result<api::Transaction> view_transaction(Source& source, const std::string& id, TimestampMs now) {
  const std::optional<TransactionView> view = source.transaction(id);
  if (!view) return Error{Errc::not_found, fmt::format("there is no transactional id '{}'", id)};
  OpenTransactions found = source.open_transactions();
  std::vector<broker::OpenTransaction>& open = found.transactions;
  std::erase_if(open, [&](const auto& one) { return one.producer_id != view->transaction.producer.id; });
  const KnownProducers known(source, open);
  drop_ended_transactions(source, known, open);
  sort_by_urgency(open, known);

  api::Transaction result;
  result.summary = transaction_row(*view, source.placement(), now);
  result.says = explain_state(view->transaction.state, result.summary);
  result.partitions = group_by_topic(view->transaction.partitions);
  result.open = open_transaction_rows(open, known, {0, kMaxOpenPerId});
  result.open_total = std::ssize(open);
  result.unchecked_partitions = found.unchecked_partitions;
  return result;
}

std::vector<api::PendingOffset> view_pending_offsets(Source& source,
                                                     std::span<const broker::PendingOffsetView> offsets) {
  const KnownProducers known(source, offsets);
  std::vector<api::PendingOffset> rows;
  for (const broker::PendingOffsetView& offset : offsets) {
    api::PendingOffset& row = rows.emplace_back();
    row.topic = offset.partition.topic;
    row.partition = offset.partition.partition.value;
    row.offset = offset.offset.value;
    row.producer_id = offset.producer_id.value;
    if (const TransactionView* view = known.find(offset.producer_id)) row.transactional_id = view->transactional_id;
  }
  return rows;
}

}  // namespace cordwood::inspector
