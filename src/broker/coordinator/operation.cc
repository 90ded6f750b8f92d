#include "broker/coordinator/operation.h"

#include "broker/coordinator/shard.h"

namespace cordwood::broker::coordinator {

bool ShardHandle::run(std::string_view key, const Action& action) const {
  const std::shared_ptr<Shard> shard = shard_.lock();
  const auto call = [&action](StateMachine&, Operation& operation) { action(operation); };
  return shard && shard->run<StateMachine>(key, call) == protocol::ErrorCode::NONE;
}

void Operation::allow_several_batches() {
  split_size_ = shard_.log_->max_batch_size();
}

Journal& Operation::add_record(const ByteVector& key, const std::optional<ByteVector>& value) {
  // The lengths, deltas and attributes of a record take at most this much.
  constexpr std::size_t kMaxRecordOverhead = 32;
  if (builder_ && split_size_) {
    const std::size_t added = key.size() + (value ? value->size() : 0) + kMaxRecordOverhead;
    if (std::cmp_greater(record::kHeaderSize + builder_->plain_size() + added, split_size_->value)) finish_batch();
  }
  if (!builder_) start_batch();
  builder_->add(batch_time_, BytesView(key), value ? std::optional<BytesView>(*value) : std::nullopt);
  return writes_.back().journal;
}

void Operation::start_batch() {
  record::BatchOptions options{.compression = shard_.options_.compression,
                               .base_sequence = shard_.options_.base_sequence};
  Write& write = writes_.emplace_back();
  write.continues_previous = writes_.size() > 1;
  if (transaction_) {
    write.kind = *transaction_;
    write.journal = Journal(Journal::Mode::live, transaction_->producer);
    options.producer_id = transaction_->producer.id;
    options.producer_epoch = transaction_->producer.epoch;
    options.base_sequence = 0;  // The log does not check the sequences of a coordinator's batches.
    options.transactional = true;
  }
  builder_.emplace(options);
  batch_time_ = shard_.environment_.clock.now();
}

void Operation::finish_batch() {
  if (builder_) writes_.back().batch = builder_->build();
  builder_.reset();
}

Journal& Operation::add_marker(const TxnMarker& marker) {
  Write& write = writes_.emplace_back();
  write.kind = marker;
  write.batch = encode_marker(marker, shard_.environment_.clock.now());
  return write.journal;
}

Offset Operation::min_write_offset() const {
  return shard_.log_->high_watermark().value_or(Offset{0});
}

bool Operation::must_wait() {
  shard_.mu_.assert_held();
  return has_written() || (key_ && shard_.writes_.has_unfinished_write(*key_));
}

void Operation::set_timer(const TimerName& name, MonotonicNs deadline, Action action) {
  shard_.mu_.assert_held();
  shard_.timers_.set(name, deadline, std::move(action));
}

bool Operation::move_timer(const TimerName& name, MonotonicNs deadline) {
  shard_.mu_.assert_held();
  return shard_.timers_.move(name, deadline);
}

void Operation::cancel_timer(const TimerName& name) {
  shard_.mu_.assert_held();
  shard_.timers_.cancel(name);
}

void Operation::cancel_timers(std::string_view key) {
  shard_.mu_.assert_held();
  shard_.timers_.cancel_all(key);
}

std::optional<MonotonicNs> Operation::timer_deadline(const TimerName& name) const {
  shard_.mu_.assert_held();
  return shard_.timers_.deadline_of(name);
}

ShardHandle Operation::shard() const {
  return ShardHandle(shard_.weak_from_this());
}

}  // namespace cordwood::broker::coordinator
