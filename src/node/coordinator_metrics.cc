#include "node/coordinator_metrics.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/config.h"
#include "broker/totals.h"

namespace cordwood::node {
namespace {

// Kafka allows this much beyond transaction.max.timeout.ms before it calls a transaction late (KIP-664).
constexpr DurationMs kLateTransactionMargin{300'000};

void write_group_metrics(metrics::TextWriter& text, const broker::View& view) {
  text.family("cordwood_groups", "gauge", "Groups by type and state.");
  for (const broker::GroupCount& count : view.group_counts()) {
    const char* type = broker::group_type_name(count.type);
    text.sample(fmt::format(R"(type="{}",state="{}")", type, count.state), count.groups);
  }
}

void write_transaction_metrics(metrics::TextWriter& text, const broker::View& view, TimestampMs now) {
  const broker::transactions::TransactionCounts counts = view.transaction_counts();
  text.family("cordwood_transactional_ids", "gauge", "Transactional ids by the state of their transaction.");
  for (std::size_t state = 0; state < counts.ids_by_state.size(); ++state) {
    const std::string_view name = name_of(static_cast<broker::transactions::TransactionState>(state));
    text.sample(fmt::format(R"(state="{}")", name), counts.ids_by_state[state]);
  }
  text.family("cordwood_transactions_total", "counter", "Transactions that have ended, by outcome.");
  text.sample(R"(outcome="committed")", counts.committed);
  text.sample(R"(outcome="aborted")", counts.aborted);
  text.family("cordwood_transactions_timed_out_total", "counter", "Transactions aborted because of their timeout.");
  text.sample("", counts.timed_out);
  text.family("cordwood_transactional_ids_expired_total", "counter", "Transactional ids deleted for being idle.");
  text.sample("", counts.expired_ids);
  text.family("cordwood_transaction_marker_retries_total", "counter", "Repeated attempts to write markers.");
  text.sample("", counts.marker_retries);
  text.family("cordwood_transaction_oldest_open_seconds", "gauge", "Age of the oldest open transaction, or 0.");
  const TimestampMs oldest = std::clamp(counts.oldest_open_started_at.value_or(now), TimestampMs{0}, now);
  text.sample("", static_cast<double>(now.value - oldest.value) / 1000);
}

// These come from the partitions, so they also cover transactions that no coordinator knows.
void write_partition_transaction_metrics(metrics::TextWriter& text, const broker::View& view, TimestampMs now) {
  const DurationMs max_age = view.config().transaction_max_timeout_ms + kLateTransactionMargin;
  std::size_t with_open = 0;
  std::size_t with_late = 0;
  std::int64_t max_lag = 0;
  for (const auto& partition : view.partitions()) {
    const auto log = partition->log();
    const std::vector<broker::OpenTransaction> open = broker::open_transactions_in(*log);
    if (open.empty()) continue;
    const broker::OpenTransaction& earliest = open.front();
    ++with_open;
    if (earliest.last_write.value > 0 && now.value - earliest.last_write.value > max_age.value) ++with_late;
    max_lag = std::max(max_lag, (earliest.high_watermark - log->last_stable_offset()).value);
  }
  text.family("cordwood_partitions_with_open_transactions", "gauge", "Partitions with an open transaction.");
  text.sample("", with_open);
  text.family("kafka_server_replicamanager_partitionswithlatetransactionscount", "gauge",
              "Partitions whose earliest open transaction is idle for longer than any timeout allows.");
  text.sample("", with_late);
  text.family("cordwood_last_stable_offset_lag_max", "gauge",
              "The largest distance between a high watermark and its last stable offset.");
  text.sample("", max_lag);
}

void write_load_metrics(metrics::TextWriter& text, const broker::View& view) {
  const std::array coordinators{std::pair(R"(coordinator="group")", view.group_coordinator_status()),
                                std::pair(R"(coordinator="transaction")", view.transaction_coordinator_status())};
  text.family("cordwood_coordinator_partitions", "gauge", "Partitions of a coordinator's topic, by state.");
  for (const auto& [label, status] : coordinators) {
    text.sample(fmt::format(R"({},state="active")", label), status.active);
    text.sample(fmt::format(R"({},state="loading")", label), status.loading);
    text.sample(fmt::format(R"({},state="failed")", label), status.failed);
  }
  const auto seconds = [](DurationNs time) { return static_cast<double>(time.value) / 1e9; };
  text.family("cordwood_coordinator_load_seconds", "gauge", "Time spent replaying the active partitions.");
  for (const auto& [label, status] : coordinators) text.sample(label, seconds(status.total_load_time));
  text.family("cordwood_coordinator_load_max_seconds", "gauge", "The longest replay of an active partition.");
  for (const auto& [label, status] : coordinators) text.sample(label, seconds(status.max_load_time));
}

}  // namespace

void write_coordinator_metrics(metrics::TextWriter& text, const broker::View& view, TimestampMs now) {
  write_group_metrics(text, view);
  write_transaction_metrics(text, view, now);
  write_partition_transaction_metrics(text, view, now);
  write_load_metrics(text, view);
}

}  // namespace cordwood::node
