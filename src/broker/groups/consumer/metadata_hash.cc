#include "broker/groups/consumer/metadata_hash.h"

#define XXH_INLINE_ALL  // header-only, so there is no library to link
#include <xxhash.h>

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/text/utf8.h"

namespace cordwood::broker::groups::consumer {
namespace {

// Lays out values as hash4j's HashStream does: little-endian, and strings as UTF-16 followed by their length.
class HashInput {
 public:
  void put(std::uint64_t value, std::size_t size) {
    for (std::size_t i = 0; i < size; ++i) bytes_.push_back(static_cast<std::byte>(value >> (8 * i)));
  }
  void put_int(std::size_t value) { put(value, 4); }
  void put_long(std::uint64_t value) { put(value, 8); }
  void put_string(std::u16string_view text) {
    for (const char16_t unit : text) put(unit, 2);
    put_int(text.size());
  }

  bool empty() const { return bytes_.empty(); }
  std::uint64_t hash() const { return XXH3_64bits(bytes_.data(), bytes_.size()); }

 private:
  ByteVector bytes_;
};

std::u16string to_java_string(std::string_view text) {
  std::u16string units;
  while (!text.empty()) {
    Utf8Character character = first_utf8_character(text);
    if (character.size == 0) character = {0xFFFD, 1};
    if (character.code_point > 0xFFFF) {
      units += static_cast<char16_t>(0xD800 + ((character.code_point - 0x10000) >> 10));
      units += static_cast<char16_t>(0xDC00 + (character.code_point & 0x3FF));
    } else {
      units += static_cast<char16_t>(character.code_point);
    }
    text.remove_prefix(character.size);
  }
  return units;
}

using RacksByBroker = std::map<NodeId, std::u16string>;

void put_racks(HashInput& input, const metadata::PartitionState& partition, const RacksByBroker& racks_by_broker) {
  std::vector<std::u16string_view> racks;
  for (const NodeId replica : partition.replicas) {
    if (const auto rack = racks_by_broker.find(replica); rack != racks_by_broker.end())
      racks.emplace_back(rack->second);
  }
  std::sort(racks.begin(), racks.end());
  for (const std::u16string_view rack : racks) {
    input.put_int(rack.size());
    input.put_string(rack);
  }
}

std::uint64_t hash_topic(const metadata::TopicState& topic, const RacksByBroker& racks_by_broker) {
  constexpr std::uint8_t kLayoutVersion = 0;
  HashInput input;
  input.put(kLayoutVersion, 1);
  input.put_long(topic.id.high);
  input.put_long(topic.id.low);
  input.put_string(to_java_string(topic.name));
  input.put_int(topic.partitions.size());
  for (const auto& [index, partition] : topic.partitions) {
    input.put_int(static_cast<std::size_t>(index.value));
    if (!racks_by_broker.empty()) put_racks(input, partition, racks_by_broker);
  }
  return input.hash();
}

}  // namespace

std::int64_t compute_metadata_hash(const Group& group, const metadata::Image& image) {
  std::vector<std::string_view> topics;
  topics.reserve(group.subscribed_topics().size());
  for (const auto& entry : group.subscribed_topics()) topics.emplace_back(entry.first);
  return compute_metadata_hash(topics, image);
}

std::int64_t compute_metadata_hash(const std::vector<std::string_view>& topics, const metadata::Image& image) {
  RacksByBroker racks_by_broker;
  for (const auto& [id, registration] : image.brokers) {
    if (registration.rack) racks_by_broker.emplace(id, to_java_string(*registration.rack));
  }
  // Topic names are ASCII, so their order is Java's.
  HashInput input;
  for (const std::string_view name : topics) {
    const auto topic = image.topics.find(std::string(name));
    if (topic != image.topics.end()) input.put_long(hash_topic(*topic->second, racks_by_broker));
  }
  return input.empty() ? 0 : static_cast<std::int64_t>(input.hash());
}

}  // namespace cordwood::broker::groups::consumer
