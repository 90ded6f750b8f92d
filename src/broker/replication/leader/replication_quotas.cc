#include "broker/replication/leader/replication_quotas.h"

#include <algorithm>
#include <charconv>
#include <string_view>
#include <utility>

#include "broker/configs/broker_configs.h"

namespace cordwood::broker {
namespace {

std::string_view without_blanks(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r\n";
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(kBlanks)));
  return text.substr(0, text.find_last_not_of(kBlanks) + 1);
}

template <class Number>
std::optional<Number> parse_quota_number(std::string_view text) {
  text = without_blanks(text);
  if (text.starts_with('+')) text.remove_prefix(1);
  Number number = 0;
  const char* const first = text.data();
  const char* const end = first + text.size();
  const auto [stop, error] = std::from_chars(first, end, number);
  return error == std::errc() && stop == end && number >= 0 ? std::optional(number) : std::nullopt;
}

// This broker's value takes precedence over the cluster-wide one.
std::optional<std::int64_t> throttled_rate(const metadata::Image& image, NodeId node, const std::string& key) {
  for (const std::string& name : {std::to_string(node.value), std::string()}) {
    const metadata::ConfigValues& values = image.config({metadata::ResourceType::broker, name});
    const auto found = values.find(key);
    if (found == values.end()) continue;
    if (const auto rate = configs::read_config_value(*configs::find_broker_key(key), found->second)) {
      return rate->integer;
    }
  }
  return std::nullopt;
}

// Reads "*" or "partition:broker,...". Returns nullopt if the list names no replica on `node`, and an empty set for
// "*".
std::optional<std::set<PartitionId>> throttled_partitions(std::string_view list, NodeId node) {
  std::set<PartitionId> partitions;
  if (without_blanks(list) == "*") return partitions;
  while (!list.empty()) {
    const std::string_view item = list.substr(0, list.find(','));
    list.remove_prefix(std::min(list.size(), item.size() + 1));
    const std::size_t colon = item.find(':');
    if (colon == std::string_view::npos) continue;
    const auto partition = parse_quota_number<std::int32_t>(item.substr(0, colon));
    if (partition && parse_quota_number<std::int32_t>(item.substr(colon + 1)) == node.value) {
      partitions.insert({*partition});
    }
  }
  if (partitions.empty()) return std::nullopt;
  return partitions;
}

}  // namespace

ReplicationQuota::ReplicationQuota(const std::string& side, const Config& config, const Clock& clock)
    : rate_key_(side + ".replication.throttled.rate"),
      replicas_key_(side + ".replication.throttled.replicas"),
      this_node_(config.node_id),
      clock_(clock),
      window_size_(to_ns(DurationMs{std::int64_t{1000} * std::max(1, config.replication_quota_window_size_seconds)})),
      window_count_(std::max(1, config.replication_quota_window_num)) {}

void ReplicationQuota::on_image(const metadata::Image& image) {
  const std::optional<std::int64_t> rate = throttled_rate(image, this_node_, rate_key_);
  ThrottledReplicas replicas;
  if (rate) {
    for (const auto& [resource, values] : image.configs) {
      if (resource.type == metadata::ResourceType::topic) add_topic(resource.name, values, replicas);
    }
  }
  MutexLock lock(mu_);
  bytes_per_second_ = rate;
  replicas_.swap(replicas);
  is_active_ = !replicas_.empty();
}

void ReplicationQuota::apply(const metadata::ImageChange& change) {
  if (change.delta.has_configs_of(metadata::ResourceType::broker)) return on_image(*change.after);
  MutexLock lock(mu_);
  if (!bytes_per_second_) return;
  for (const auto& [resource, values] : change.delta.configs) {
    if (resource.type != metadata::ResourceType::topic) continue;
    replicas_.erase(resource.name);
    if (values) add_topic(resource.name, *values, replicas_);
  }
  is_active_ = !replicas_.empty();
}

void ReplicationQuota::add_topic(const std::string& topic, const metadata::ConfigValues& values,
                                 ThrottledReplicas& replicas) const {
  const auto list = values.find(replicas_key_);
  if (list == values.end()) return;
  if (auto partitions = throttled_partitions(list->second, this_node_)) replicas.emplace(topic, std::move(*partitions));
}

bool ReplicationQuota::is_throttled(const TopicPartition& partition) const {
  if (!is_active_) return false;
  MutexLock lock(mu_);
  const auto topic = replicas_.find(partition.topic);
  return topic != replicas_.end() && (topic->second.empty() || topic->second.contains(partition.partition));
}

bool ReplicationQuota::has_expired(const Window& window, MonotonicNs now) const {
  return (now - window.start).value / window_size_.value >= window_count_;
}

bool ReplicationQuota::is_exceeded() const {
  constexpr double kNanosPerSecond = 1e9;
  const MonotonicNs now = clock_.monotonic();
  MutexLock lock(mu_);
  if (!bytes_per_second_) return false;
  ByteCount bytes;
  DurationNs elapsed = window_size_;
  for (const Window& window : windows_) {
    if (has_expired(window, now)) continue;
    bytes += window.bytes;
    elapsed = std::max(elapsed, now - window.start);
  }
  const double seconds = static_cast<double>(elapsed.value) / kNanosPerSecond;
  return static_cast<double>(bytes.value) > static_cast<double>(*bytes_per_second_) * seconds;
}

void ReplicationQuota::record(ByteCount bytes) {
  if (bytes.value <= 0) return;
  const MonotonicNs now = clock_.monotonic();
  MutexLock lock(mu_);
  while (!windows_.empty() && has_expired(windows_.front(), now)) windows_.pop_front();
  if (windows_.empty() || now - windows_.back().start >= window_size_) windows_.push_back({now, {}});
  windows_.back().bytes += bytes;
}

}  // namespace cordwood::broker
