#include "broker/handlers/scratch.h"

#include <cstddef>
#include <string>

#include "base/threads/spares.h"

namespace cordwood::broker {
namespace {

constexpr std::size_t kMaxRetainedBytes = 2 * MiB;

template <class Topic, class Entry>
std::size_t retained_bytes(const std::vector<Topic>& topics, std::string Topic::* name,
                           std::vector<Entry> Topic::* partitions) {
  std::size_t bytes = topics.capacity() * sizeof(Topic);
  for (const Topic& topic : topics) bytes += (topic.*name).capacity() + (topic.*partitions).capacity() * sizeof(Entry);
  return bytes;
}

}  // namespace

ProduceScratchLease take_produce_scratch() {
  std::unique_ptr<ProduceScratch> scratch = Spares<std::unique_ptr<ProduceScratch>>::take();
  if (!scratch) scratch = std::make_unique<ProduceScratch>();
  return ProduceScratchLease(scratch.release());
}

void KeepProduceScratch::operator()(ProduceScratch* scratch) const {
  using Asked = protocol::ProduceRequest::Topic;
  using Answered = protocol::ProduceResponse::Topic;
  std::unique_ptr<ProduceScratch> owned(scratch);
  const std::size_t bytes = sizeof(ProduceScratch) + owned->entries.capacity() * sizeof(ProduceScratch::Entry) +
                            retained_bytes(owned->request.topic_data, &Asked::name, &Asked::partition_data) +
                            retained_bytes(owned->response.responses, &Answered::name, &Answered::partition_responses);
  Spares<std::unique_ptr<ProduceScratch>>::keep(owned, bytes);
}

void release_if_large(protocol::FetchRequest& request) {
  using Asked = protocol::FetchRequest::Topic;
  using Forgotten = protocol::FetchRequest::ForgottenTopic;
  const std::size_t bytes = retained_bytes(request.topics, &Asked::topic, &Asked::partitions) +
                            retained_bytes(request.forgotten_topics_data, &Forgotten::topic, &Forgotten::partitions);
  if (bytes <= kMaxRetainedBytes) return;
  request.topics = std::vector<Asked>();
  request.forgotten_topics_data = std::vector<Forgotten>();
}

}  // namespace cordwood::broker
