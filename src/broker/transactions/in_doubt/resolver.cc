#include "broker/transactions/in_doubt/resolver.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <string>
#include <vector>

#include "broker/common/key_partition.h"
#include "broker/metadata/topic_name.h"

namespace cordwood::broker::transactions {

using protocol::ErrorCode;

namespace {

constexpr DurationMs kFirstInquiryBackoff{50};
constexpr DurationMs kMaxInquiryBackoff{2'000};
// No broker lists a producer while its coordinator moves. That should not cause a read of all of __transaction_state.
constexpr DurationMs kMinUnlistedTime{2'000};
constexpr DurationMs kInquiryWarningAge{30'000};

std::string describe_in_doubt(const Partition& partition, const InDoubtTransaction& open) {
  return fmt::format("{}: the transaction of producer {} (epoch {}) at offsets {} to {}", partition.name().to_string(),
                     open.producer_id, open.producer_epoch, open.first_offset, open.last_offset);
}

}  // namespace

void InDoubtResolver::watch(const TopicPartition& name) {
  const std::shared_ptr<Partition> partition = deps_.partitions.find(name);
  if (!partition || partition->in_doubt().empty()) return;
  // No crash removes a topic. These records were restored or imported, and their coordinator's state may follow.
  if (!deps_.env.image()->topic(std::string(metadata::kTransactionState))) return partition->in_doubt().clear();
  deps_.env.io_pool.post(this, [this, name] { add(name); });
}

void InDoubtResolver::watch_all() {
  for (const std::shared_ptr<Partition>& partition : deps_.partitions.all()) {
    if (!partition->in_doubt().empty()) watch(partition->name());
  }
}

void InDoubtResolver::apply(const metadata::ImageChange& change) {
  bool has_new_coordinator = false;
  for (const auto& [id, topic] : change.delta.topics) {
    for (const auto& [index, state] : topic.partitions) {
      if (!state || !state->leader) continue;
      if (state->leader == deps_.env.config.node_id) watch({topic.name, index});
      if (topic.name != metadata::kTransactionState) continue;
      const metadata::PartitionState* old = change.before.partition({topic.name, index});
      has_new_coordinator |= old != nullptr && old->leader_epoch != state->leader_epoch;
    }
  }
  if (has_new_coordinator) deps_.env.io_pool.post(this, [this] { doubt_all(); });
}

void InDoubtResolver::doubt_all() {
  for (const std::shared_ptr<Partition>& partition : deps_.partitions.all()) {
    if (partition->leadership().is_leader) partition->in_doubt().add_open(*partition->log());
  }
  watch_all();
}

void InDoubtResolver::add(const TopicPartition& name) {
  watched_.try_emplace(name);
  backoff_ = kFirstInquiryBackoff;
  if (!is_in_round_) schedule_round(DurationMs{0});
}

void InDoubtResolver::schedule_round(DurationMs delay) {
  const auto post = [this, schedule = ++last_schedule_] {
    deps_.env.io_pool.post(this, [this, schedule] {
      if (schedule == last_schedule_ && !is_disabled_) start_round();
    });
  };
  if (delay == DurationMs{0}) return post();
  deps_.env.io_pool.schedule(deps_.env.clock.monotonic() + to_ns(delay), post);
}

// All brokers are asked, because this broker's image may name a coordinator that has been replaced.
void InDoubtResolver::start_round() {
  is_in_round_ = true;
  collect_cases();
  const std::vector<NodeId> brokers = deps_.role.live_brokers(*deps_.env.image());
  have_all_responded_ = !brokers.empty();
  if (cases_.empty() || brokers.empty()) return choose_logs();
  std::set<ProducerId> producers;
  for (const auto& [id, each] : cases_) producers.insert(id);
  awaited_brokers_ = brokers.size();
  const auto on_response = [this](ErrorCode error) {
    if (error != ErrorCode::NONE) have_all_responded_ = false;
    if (--awaited_brokers_ == 0) choose_logs();
  };
  for (const NodeId node : brokers) {
    reader_.read_states(node, producers, [this](const TransactionView& view) { note_state(view); }, on_response);
  }
}

void InDoubtResolver::collect_cases() {
  const MonotonicNs now = deps_.env.clock.monotonic();
  for (auto& [name, known] : std::exchange(watched_, {})) {
    const std::shared_ptr<Partition> partition = deps_.partitions.find(name);
    const Partition::Leadership leadership = partition ? partition->leadership() : Partition::Leadership();
    if (!leadership.is_leader) continue;
    for (const InDoubtTransaction& open : partition->in_doubt().refresh(*partition->log())) {
      std::shared_ptr<Progress>& progress = known[open.first_offset];
      if (!progress) progress = std::make_shared<Progress>(now);
      watched_[name][open.first_offset] = progress;
      if (progress->is_writing) continue;
      const Inquiry inquiry(name, open, DurationMs{(now - progress->in_doubt_since).value / 1'000'000});
      cases_.emplace(open.producer_id, Case{partition, leadership.leader_epoch, inquiry, progress});
    }
  }
}

void InDoubtResolver::note_state(const TransactionView& view) {
  const auto topic = deps_.env.image()->topic(std::string(metadata::kTransactionState));
  if (!topic || topic->partitions.empty()) return;
  const auto count = static_cast<std::int32_t>(topic->partitions.size());
  for (auto [at, end] = cases_.equal_range(view.transaction.producer.id); at != end; ++at) {
    at->second.inquiry.note_state(view.transaction);
    at->second.state_partition = coordinator::partition_of_key(view.transactional_id, count);
  }
}

void InDoubtResolver::choose_logs() {
  std::set<PartitionId> all_logs;
  bool is_every_log_led = true;
  if (const auto topic = deps_.env.image()->topic(std::string(metadata::kTransactionState))) {
    for (const auto& [index, state] : topic->partitions) {
      all_logs.insert(index);
      if (!state.leader) is_every_log_led = false;
    }
  }
  for (const auto& [id, each] : cases_) {
    if (each.state_partition || !have_all_responded_) each.progress->last_listed = deps_.env.clock.monotonic();
  }
  std::erase_if(cases_, [&](const auto& entry) { return !needs_log(entry.second, is_every_log_led); });
  for (const auto& [id, each] : cases_) {
    if (each.state_partition) {
      unread_logs_.insert(*each.state_partition);
    } else {
      unread_logs_.insert(all_logs.begin(), all_logs.end());
    }
  }
  read_next_log();
}

bool InDoubtResolver::needs_log(const Case& each, bool is_every_log_led) const {
  if (each.inquiry.is_in_progress() || !each.partition->in_doubt().contains(each.inquiry.open().producer_id))
    return false;
  if (each.state_partition) return true;
  const bool may_be_moving =
      deps_.role.can_fail_over() && deps_.env.clock.monotonic() - each.progress->last_listed < to_ns(kMinUnlistedTime);
  return have_all_responded_ && is_every_log_led && !may_be_moving;
}

void InDoubtResolver::read_next_log() {
  if (unread_logs_.empty()) {
    for (const auto& [id, each] : std::exchange(cases_, {})) conclude(each);
    is_in_round_ = false;
    if (!watched_.empty()) schedule_round(std::exchange(backoff_, std::min(backoff_ + backoff_, kMaxInquiryBackoff)));
    return;
  }
  const PartitionId index = unread_logs_.extract(unread_logs_.begin()).value();
  const auto on_read = [this, index](ErrorCode error) {
    for (auto& [id, each] : cases_) {
      if (error != ErrorCode::NONE && each.state_partition.value_or(index) == index) each.read_error = error;
    }
    deps_.env.io_pool.post(this, [this] { read_next_log(); });
  };
  reader_.read_log(index, [this](const Transaction& value) { note_record(value); }, on_read);
}

void InDoubtResolver::note_record(const Transaction& value) {
  const auto note_for = [&](ProducerId id) {
    for (auto [at, end] = cases_.equal_range(id); at != end; ++at) at->second.inquiry.note_record(value);
  };
  note_for(value.producer.id);
  if (value.previous_producer_id.value_or(value.producer.id) != value.producer.id)
    note_for(*value.previous_producer_id);
}

void InDoubtResolver::conclude(const Case& each) {
  if (each.partition->check_leader(each.leader_epoch) != ErrorCode::NONE) return;
  if (each.read_error == ErrorCode::NONE) {
    const Resolution resolution = each.inquiry.resolution();
    if (resolution == Resolution::wait || (resolution == Resolution::unknown && !have_all_responded_)) return;
    return write_marker(each);
  }
  const std::string subject = describe_in_doubt(*each.partition, each.inquiry.open());
  // Kafka's brokers need no such permission, so a cluster without it must keep working.
  if (each.read_error == ErrorCode::TOPIC_AUTHORIZATION_FAILED) {
    deps_.env.logger.warn(
        "{} is not checked for a lost marker, because this broker may not read __transaction_state. "
        "Make the brokers' principal a super user",
        subject);
    return each.partition->in_doubt().erase(each.inquiry.open().producer_id);
  }
  const bool is_old = deps_.env.clock.monotonic() - each.progress->in_doubt_since >= to_ns(kInquiryWarningAge);
  if (is_old && !std::exchange(each.progress->has_warned, true)) {
    deps_.env.logger.warn(
        "{} may have lost its marker. It stays open while reading __transaction_state fails with {}. "
        "Repair that topic, or use kafka-transactions abort",
        subject, protocol::name_of(each.read_error));
  }
}

// The report comes first. A marker can take effect although its write fails, or the broker crashes before the result.
void InDoubtResolver::write_marker(const Case& each) {
  const InDoubtTransaction& open = each.inquiry.open();
  const auto is_unchanged = [&](const InDoubtTransaction& now) { return now.last_offset == open.last_offset; };
  if (std::ranges::none_of(each.partition->in_doubt().refresh(*each.partition->log()), is_unchanged)) return;
  if (std::exchange(each.progress->reported_last_offset, open.last_offset) != open.last_offset) {
    const std::string subject = describe_in_doubt(*each.partition, open);
    const Resolution resolution = each.inquiry.resolution();
    if (resolution == Resolution::unknown) {
      deps_.env.logger.warn(
          "{} has no marker, and no coordinator can prove its outcome. Aborting it. If its producer "
          "had committed it, read_committed consumers miss these records",
          subject);
    } else {
      deps_.env.logger.warn("{} has no marker. {} it, as its coordinator decided", subject,
                            resolution == Resolution::committed ? "Committing" : "Aborting");
    }
  }
  each.progress->is_writing = true;
  markers_.write(each.inquiry.marker(), std::span(&each.partition->name(), 1),
                 [progress = each.progress](std::span<const ErrorCode> /*errors*/) { progress->is_writing = false; });
}

}  // namespace cordwood::broker::transactions
