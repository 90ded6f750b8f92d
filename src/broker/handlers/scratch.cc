#include "broker/handlers/scratch.h"

#include <cstddef>
#include <string>

#include "base/threads/spares.h"
#include "broker/handlers/rejected_batches.h"

namespace cordwood::broker {
namespace {

template <class Topic, class Entry>
std::size_t retained_bytes(const std::vector<Topic>& topics, std::string Topic::* name,
                           std::vector<Entry> Topic::* partitions) {
  std::size_t bytes = topics.capacity() * sizeof(Topic);
  for (const Topic& topic : topics) bytes += (topic.*name).capacity() + (topic.*partitions).capacity() * sizeof(Entry);
  return bytes;
}

}  // namespace

HandlerScratch::HandlerScratch(IoPool& io_pool)
    : produce_turns(io_pool), rejected_batches(std::make_unique<RejectedBatches>()) {}

HandlerScratch::~HandlerScratch() = default;

ProduceScratchLease take_produce_scratch() {
  std::unique_ptr<ProduceScratch> scratch = Spares<std::unique_ptr<ProduceScratch>>::take();
  if (!scratch) scratch = std::make_unique<ProduceScratch>();
  return ProduceScratchLease(scratch.release());
}

void KeepProduceScratch::operator()(ProduceScratch* scratch) const {
  using Asked = protocol::ProduceRequest::Topic;
  using Answered = protocol::ProduceResponse::Topic;
  std::unique_ptr<ProduceScratch> owned(scratch);
  owned->merged.clear();
  owned->merged_batches.batches.clear();
  owned->merged_batches.appended.clear();
  // Error texts can be large, and are not worth keeping.
  for (Answered& topic : owned->response.responses) {
    for (protocol::ProduceResponse::Partition& partition : topic.partition_responses) {
      if (partition.error_code == protocol::ErrorCode::NONE) continue;
      partition.record_errors = std::vector<protocol::ProduceResponse::RecordError>();
      partition.error_message.reset();
    }
  }
  const std::size_t bytes = sizeof(ProduceScratch) + owned->entries.capacity() * sizeof(ProduceScratch::Entry) +
                            owned->merged_batches.appended.capacity() * sizeof(Partition::Appended) +
                            (owned->request.transactional_id ? owned->request.transactional_id->capacity() : 0) +
                            retained_bytes(owned->request.topic_data, &Asked::name, &Asked::partition_data) +
                            retained_bytes(owned->response.responses, &Answered::name, &Answered::partition_responses);
  Spares<std::unique_ptr<ProduceScratch>>::keep(owned, bytes);
}

}  // namespace cordwood::broker
