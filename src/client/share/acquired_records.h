// The records of one partition in a ShareFetch response.
//
// A response holds whole batches, but the consumer has acquired only the offsets that it lists. Some of those have no
// record, because of compaction or because they belong to a transaction marker. They must be acknowledged as gaps.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>

#include "base/bytes.h"
#include "client/consumer/consumer.h"
#include "client/failure.h"
#include "client/share/acknowledgements.h"
#include "protocol/messages/share_fetch.h"

namespace cordwood::client {

enum class CrcCheck : std::uint8_t { off, on };

class AcquiredRecords {
 public:
  // `frame` holds the bytes that `fetched.records` points to.
  AcquiredRecords(TopicPartition partition, const protocol::ShareFetchResponse::PartitionData& fetched,
                  std::shared_ptr<const ByteVector> frame);

  // Passes the acquired records to `visit` in offset order, and adds the gaps between them to `gaps`. If `visit` stops
  // the walk, the next call continues after that record. Fails with CORRUPT_MESSAGE.
  Outcome<record::Walk> walk(CrcCheck crc_check, Acknowledgements& gaps, const Consumer::Visitor& visit);

  // Whether every acquired offset has been visited or acknowledged as a gap.
  bool is_exhausted() const { return ranges_.empty(); }

 private:
  using Range = protocol::ShareFetchResponse::AcquiredRecords;

  // Acknowledges the remaining offsets before `end` as gaps.
  void skip_to(Offset end, Acknowledgements& gaps);

  TopicPartition partition_;
  std::shared_ptr<const ByteVector> frame_;
  BytesView batches_;         // the remaining ones
  std::deque<Range> ranges_;  // the remaining offsets, ascending
};

}  // namespace cordwood::client
