#include "broker/pipeline/faults/request_contents.h"

#include <algorithm>
#include <set>
#include <utility>

#include "broker/api/served_apis.h"
#include "broker/broker.h"
#include "broker/metadata/image.h"
#include "broker/pipeline/faults/api_shapes.h"
#include "broker/replication/fetch_session.h"
#include "broker/share_fetch/manager.h"
#include "broker/share_fetch/session_cache.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/metadata.h"
#include "protocol/messages/share_fetch.h"

namespace cordwood::broker {

std::optional<protocol::RequestEntry> outline_body(const Exchange& exchange, BytesView body) {
  const ApiEntry& api = *find_api(exchange.api_key());
  return protocol::outline_request(api.key, exchange.version(), body, api.limits.max_size());
}

const protocol::RequestEntry* RequestContents::outline() {
  if (!std::exchange(is_outlined_, true)) outline_ = outline_body(exchange_, exchange_.body());
  return outline_ ? &*outline_ : nullptr;
}

bool RequestContents::has_any(const PartitionSelector& selector) {
  if (!subjects_) subjects_ = read_subjects();
  return std::ranges::any_of(*subjects_, [&selector](const Subject& subject) {
    return selector.selects(subject.topic, subject.topic_id, subject.partition);
  });
}

std::vector<RequestContents::Subject> RequestContents::read_subjects() {
  if (shape_of(exchange_.api_key(), exchange_.version()).scope == TopicScope::none || outline() == nullptr) return {};
  switch (exchange_.api_key()) {
    case protocol::FetchRequest::kApiKey:
      return fetch_subjects();
    case protocol::ShareFetchRequest::kApiKey:
      return share_fetch_subjects();
    case protocol::MetadataRequest::kApiKey:
      return metadata_subjects();
    default:
      return named_subjects();
  }
}

std::vector<RequestContents::Subject> RequestContents::named_subjects() {
  const ApiShape shape = shape_of(exchange_.api_key(), exchange_.version());
  std::vector<Subject> subjects;
  for (const protocol::EntryPath& entry : protocol::entries_at(*outline(), shape.selected_depth())) {
    const std::optional<TopicEntry> topic = shape.topic_of(entry);
    if (topic) subjects.push_back({std::string(topic->name), topic->id, topic->partition});
  }
  return subjects;
}

std::vector<RequestContents::Subject> RequestContents::fetch_subjects() {
  const auto request = peek_request<protocol::FetchRequest>(exchange_);
  if (!request) return {};
  std::vector<Subject> named = named_subjects();
  if (request->session_epoch == kFullFetchEpoch || request->session_epoch == kFinalFetchEpoch) return named;
  std::set<Subject> subjects(named.begin(), named.end());
  for (const FetchKey& key : broker_.fetch_sessions().keys_of(request->session_id)) {
    subjects.insert({key.topic, key.topic_id, key.partition.value});
  }
  for (const auto& topic : request->forgotten_topics_data) {
    for (const std::int32_t partition : topic.partitions) subjects.erase({topic.topic, topic.topic_id, partition});
  }
  return {subjects.begin(), subjects.end()};
}

std::vector<RequestContents::Subject> RequestContents::share_fetch_subjects() {
  const auto request = peek_request<protocol::ShareFetchRequest>(exchange_);
  if (!request) return {};
  std::vector<Subject> named = named_subjects();
  const bool reads_session = request->share_session_epoch > share_fetch::kInitialShareEpoch && !request->is_renew_ack;
  if (!reads_session || !request->group_id || !request->member_id) return named;
  std::set<Subject> subjects;
  for (const auto& key : broker_.share_partitions().sessions().keys_of(*request->group_id, *request->member_id)) {
    subjects.insert({"", key.topic_id, key.partition.value});
  }
  for (const auto& topic : request->forgotten_topics_data) {
    for (const std::int32_t partition : topic.partitions) subjects.erase({"", topic.topic_id, partition});
  }
  // A forgotten partition may still have acknowledgements.
  subjects.insert(named.begin(), named.end());
  return {subjects.begin(), subjects.end()};
}

std::vector<RequestContents::Subject> RequestContents::metadata_subjects() {
  const auto request = peek_request<protocol::MetadataRequest>(exchange_);
  if (!request) return {};
  const auto image = broker_.image();
  std::vector<Subject> subjects;
  std::set<Uuid> seen;
  const auto add_partitions = [&](const metadata::TopicState& topic) {
    if (!seen.insert(topic.id).second) return;
    for (const auto& [index, state] : topic.partitions) subjects.push_back({topic.name, topic.id, index.value});
  };
  if (!request->topics || (exchange_.version() == 0 && request->topics->empty())) {
    for (const auto& [name, topic] : image->topics) add_partitions(*topic);
    return subjects;
  }
  for (const auto& asked : *request->topics) {
    const std::string name = asked.name.value_or("");
    subjects.push_back({name, asked.topic_id, std::nullopt});
    const auto topic = asked.topic_id.is_zero() ? image->topic(name) : image->topic(asked.topic_id);
    if (topic) add_partitions(*topic);
  }
  return subjects;
}

}  // namespace cordwood::broker
