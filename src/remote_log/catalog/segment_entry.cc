#include "remote_log/catalog/segment_entry.h"

namespace cordwood::remote_log {

SegmentEntry::SegmentEntry(const RemoteSegment& segment)
    : id_(segment.id),
      base_offset_(segment.base_offset),
      last_offset_(segment.last_offset),
      max_timestamp_(segment.max_timestamp),
      event_time_(segment.event_time),
      size_(static_cast<std::int32_t>(segment.size.value)),
      txn_index_crc_(segment.txn_index_crc.value_or(0)),
      broker_(segment.broker),
      state_(segment.state),
      txn_index_empty_(segment.txn_index_empty),
      has_txn_index_crc_(segment.txn_index_crc.has_value()) {
  if (segment.epochs.size() == 1) {
    only_epoch_ = segment.epochs.front();
  } else {
    rare().epochs = segment.epochs;
  }
  if (segment.custom_metadata) rare().custom_metadata = segment.custom_metadata;
}

SegmentEntry::Rare& SegmentEntry::rare() {
  if (!rare_) rare_ = std::make_unique<Rare>();
  return *rare_;
}

void SegmentEntry::apply(const SegmentUpdate& update) {
  state_ = update.state;
  broker_ = update.broker;
  event_time_ = update.event_time;
  if (update.custom_metadata || rare_) rare().custom_metadata = update.custom_metadata;
}

std::span<const storage::EpochEntry> SegmentEntry::epochs() const {
  if (rare_ && rare_->epochs) return *rare_->epochs;
  return {&only_epoch_, 1};
}

RemoteSegment SegmentEntry::expand(const TopicIdPartition& partition) const {
  const std::span<const storage::EpochEntry> all_epochs = epochs();
  return {.partition = partition,
          .id = id_,
          .base_offset = base_offset_,
          .last_offset = last_offset_,
          .size = size(),
          .max_timestamp = max_timestamp_,
          .epochs = std::vector<storage::EpochEntry>(all_epochs.begin(), all_epochs.end()),
          .txn_index_empty = txn_index_empty_,
          .txn_index_crc = has_txn_index_crc_ ? std::optional(txn_index_crc_) : std::nullopt,
          .custom_metadata = rare_ ? rare_->custom_metadata : std::nullopt,
          .state = state_,
          .broker = broker_,
          .event_time = event_time_};
}

}  // namespace cordwood::remote_log
