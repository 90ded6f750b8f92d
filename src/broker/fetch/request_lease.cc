#include "broker/fetch/request_lease.h"

#include <cstddef>
#include <vector>

#include "base/threads/spares.h"

namespace cordwood::broker {
namespace {

template <class Topic>
std::size_t capacity_bytes(const std::vector<Topic>& topics) {
  std::size_t bytes = topics.capacity() * sizeof(Topic);
  for (const Topic& topic : topics)
    bytes += topic.topic.capacity() + topic.partitions.capacity() * sizeof(topic.partitions[0]);
  return bytes;
}

}  // namespace

FetchRequestLease take_fetch_request() {
  std::unique_ptr<protocol::FetchRequest> request = Spares<std::unique_ptr<protocol::FetchRequest>>::take();
  if (!request) request = std::make_unique<protocol::FetchRequest>();
  return FetchRequestLease(request.release());
}

void KeepFetchRequest::operator()(protocol::FetchRequest* request) const {
  std::unique_ptr<protocol::FetchRequest> owned(request);
  const std::size_t bytes = sizeof(protocol::FetchRequest) + owned->rack_id.capacity() + capacity_bytes(owned->topics) +
                            capacity_bytes(owned->forgotten_topics_data);
  Spares<std::unique_ptr<protocol::FetchRequest>>::keep(owned, bytes);
}

}  // namespace cordwood::broker
