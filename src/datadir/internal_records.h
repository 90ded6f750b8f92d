// datadir/internal_records.h — what the records of Kafka's internal topics say, as JSON.
//
// __consumer_offsets (committed offsets and groups), __transaction_state, __share_group_state, __cluster_metadata
// and __remote_log_metadata. For an unknown record type, only the type is reported.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace cordwood::offline {

bool is_internal_topic(std::string_view topic);

// One JSON object; nothing when the topic is none of these or the bytes make no sense.
std::optional<std::string> decode_internal_record(std::string_view topic, std::optional<BytesView> key,
                                                  std::optional<BytesView> value);

}  // namespace cordwood::offline
