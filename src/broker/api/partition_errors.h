// An error that the pipeline has chosen for some partitions of a request, before its handler runs.
//
// Produce, Fetch and the share requests keep state about their errors: in a session, or for a producer's next batch.
// Their services therefore take such an error from here and report it like one of their own.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/types.h"
#include "base/uuid.h"
#include "broker/exchange.h"
#include "protocol/error_code.h"

namespace cordwood::broker {

// Selects topics or partitions, whether a message has the topic's name or its id. An absent field selects all.
struct PartitionSelector {
  bool selects_all() const { return !topic && !partition; }
  // `name` is empty or `id` is zero if the message lacks it. `index` is absent in an entry about a whole topic.
  bool selects(std::string_view name, Uuid id, std::optional<std::int32_t> index) const {
    const bool has_topic = !topic || *topic == name || (!id.is_zero() && id == topic_id);
    return has_topic && (!partition || partition == index);
  }

  std::optional<std::string> topic;
  Uuid topic_id;  // zero if the topic does not exist
  std::optional<std::int32_t> partition;
};

class PartitionErrors {
 public:
  PartitionErrors(PartitionSelector selector, protocol::ErrorCode code) : selector_(std::move(selector)), code_(code) {}

  protocol::ErrorCode error_of(std::string_view topic, Uuid topic_id, PartitionId partition) const {
    return selector_.selects(topic, topic_id, partition.value) ? code_ : protocol::ErrorCode::NONE;
  }

 private:
  PartitionSelector selector_;
  protocol::ErrorCode code_;
};

// Returns the error that the partition must get without being read or written, or NONE.
inline protocol::ErrorCode preset_error(const Exchange& exchange, std::string_view topic, Uuid topic_id,
                                        PartitionId partition) {
  const PartitionErrors* const errors = exchange.partition_errors();
  return errors == nullptr ? protocol::ErrorCode::NONE : errors->error_of(topic, topic_id, partition);
}

}  // namespace cordwood::broker
