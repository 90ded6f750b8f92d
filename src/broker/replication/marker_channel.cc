#include "broker/replication/marker_channel.h"

#include "record/control_record.h"

namespace cordwood::broker {

ByteVector encode_marker(const TxnMarker& marker, TimestampMs now) {
  const bool commits = marker.result == TxnResult::commit;
  return record::make_marker_batch({.producer_id = marker.producer_id,
                                    .producer_epoch = marker.producer_epoch,
                                    .type = commits ? record::ControlType::commit : record::ControlType::abort,
                                    .coordinator_epoch = marker.coordinator_epoch,
                                    .timestamp = now});
}

storage::TransactionRules append_rules_of(const TxnMarker& marker) {
  return {.marker_bumps_epoch = marker.transaction_version >= 2, .marker_only_after = marker.only_after};
}

}  // namespace cordwood::broker
