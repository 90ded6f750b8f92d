// The acknowledgements of one ShareFetch or ShareAcknowledge request, and the rules for their form.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "base/threads/spares.h"
#include "broker/share_fetch/partition/types.h"
#include "broker/share_fetch/partition_key.h"

namespace cordwood::broker::share_fetch {

// By AcknowledgeType.
using AcknowledgedCounts = std::array<std::uint64_t, 5>;

struct PartitionAcknowledgements {
  PartitionKey key;
  std::size_t position = 0;     // in the request
  std::size_t first_batch = 0;  // in RequestAcknowledgements::batches
  std::size_t batch_count = 0;
  Status status;
  bool is_submitted = false;  // it has passed the checks of the handler, and has batches
  AcknowledgedCounts counts{};
};

struct RequestAcknowledgements {
  Reused<std::vector<PartitionAcknowledgements>> partitions;  // ascending by key
  Reused<std::vector<Acknowledgement>> batches;               // they point into the decoded request

  std::span<const Acknowledgement> batches_of(const PartitionAcknowledgements& partition) const {
    return {batches.data() + partition.first_batch, partition.batch_count};
  }
  // Sorts the partitions. Of a partition that is named twice, the last entry counts, as in Kafka.
  void sort_partitions();
  bool has_releases() const;
};

// Returns false if the batches of one partition get INVALID_REQUEST. `may_renew` is the request's IsRenewAck.
bool are_well_formed(std::span<const Acknowledgement> batches, bool may_renew);

// The batches must be well formed.
AcknowledgedCounts count_by_type(std::span<const Acknowledgement> batches);

}  // namespace cordwood::broker::share_fetch
