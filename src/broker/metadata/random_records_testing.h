// Makes random metadata operations that are valid for an image. Names are few, so that the operations meet.
#pragma once

#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "broker/metadata/apply.h"

namespace cordwood::broker::metadata {

class RandomRecords {
 public:
  // A quarter of the topics have `large_topic` partitions. All have replicas on broker 1 or 2.
  RandomRecords(std::uint64_t seed, std::int32_t large_topic) : random_(seed), large_topic_(large_topic) {}

  std::vector<MetadataRecord> operation(const Image& image) {
    builder_ = ImageBuilder(image);
    for (std::int32_t i = below(4); i >= 0; --i) {
      below(2) == 0 ? change_topic() : change_something_else();
    }
    return std::exchange(records_, {});
  }

  std::int32_t below(std::uint64_t bound) { return static_cast<std::int32_t>(random_.below(bound)); }

 private:
  template <class Record>
  void add(Record record) {
    records_.push_back(record_for(25, std::move(record)));
    builder_.apply(records_.back()).value();
  }
  std::string name(const std::string& prefix) { return prefix + std::to_string(below(4)); }

  void add_partition(Uuid topic, std::int32_t index) {
    const std::int32_t broker = below(4) == 0 ? 2 : 1;
    add(PartitionRecord{.partition_id = index,
                        .topic_id = topic,
                        .replicas = {broker},
                        .isr = {broker},
                        .leader = broker,
                        .leader_epoch = 0,
                        .partition_epoch = 0,
                        .directories = {kUnassignedDirectory}});
  }

  void change_topic() {
    const std::string topic_name = name("t");
    const auto topic = builder_.image().topic(topic_name);
    if (!topic) {
      const Uuid id = Uuid::random(random_);
      add(TopicRecord{topic_name, id});
      const std::int32_t count = below(4) == 0 ? large_topic_ : 1 + below(3);
      for (std::int32_t index = 0; index < count; ++index) add_partition(id, index);
      return;
    }
    PartitionChangeRecord change{.partition_id = below(topic->partitions.size()), .topic_id = topic->id};
    switch (below(10)) {
      case 0:
        return add(RemoveTopicRecord{topic->id});
      case 1:
        return add_partition(topic->id, static_cast<std::int32_t>(topic->partitions.size()));
      case 2:
        return add(ClearElrRecord{below(2) == 0 ? "" : topic_name});
      case 3:
      case 4:
        return add(ConfigRecord{2, topic_name, "retention.ms", value()});
      case 5:
        change.last_known_elr = std::vector{2};
        return add(change);
      case 6:
        change.leader = 1 + below(2);
        change.replicas = change.isr = std::vector{change.leader};
        return add(change);
      default:
        change.leader = below(3) == 0 ? -1 : topic->partitions.at(PartitionId{change.partition_id}).replicas[0].value;
        return add(change);
    }
  }

  void change_something_else() {
    const Uuid acl{9, random_.below(12)};
    const auto one_of = [this](std::int8_t first) { return static_cast<std::int8_t>(first + below(2)); };
    switch (below(12)) {
      case 0:
      case 1:
        return add(
            AccessControlEntryRecord{acl, 2, name("t"), one_of(3), name("User:"), name("10.0.0."), 3, one_of(2)});
      case 2:
        return add(RemoveAccessControlEntryRecord{acl});
      case 3:
      case 4:
        return add(ClientQuotaRecord{{{"user", name("")}}, "controller_mutation_rate", 1.0 + below(3), below(3) == 0});
      case 5:
        return add(ConfigRecord{4, "", "log.retention.ms", value()});
      case 6:
        return add(UserScramCredentialRecord{.name = name(""), .mechanism = 1, .iterations = 4096 + below(2)});
      case 7:
        return add(RemoveUserScramCredentialRecord{name(""), 1});
      case 8:
        return add(DelegationTokenRecord{.owner = name("User:"), .token_id = name("")});
      case 9:
        return add(RemoveDelegationTokenRecord{name("")});
      case 10:
        return add(RegisterBrokerRecord{.broker_id = 2, .broker_epoch = below(2)});
      default:
        return add(ProducerIdsRecord{1, 1, builder_.image().next_producer_id + 1000});
    }
  }

  std::optional<std::string> value() { return below(3) == 0 ? std::nullopt : std::optional(name("1000000")); }

  SeededRandom random_;
  std::int32_t large_topic_;
  ImageBuilder builder_;
  std::vector<MetadataRecord> records_;
};

}  // namespace cordwood::broker::metadata
