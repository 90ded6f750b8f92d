#include "broker/share_fetch/dead_letters/topic.h"

#include <utility>

#include "broker/configs/broker_configs.h"
#include "broker/configs/groups/share_group_settings.h"
#include "broker/configs/topic_config_keys.h"
#include "broker/role/cluster_role.h"

namespace cordwood::broker::share_fetch {
namespace {

constexpr const char* kDeadLetterEnableKey = "errors.deadletterqueue.group.enable";
constexpr const char* kDeadLetterAutoCreateKey = "errors.deadletterqueue.auto.create.topics.enable";
constexpr const char* kDeadLetterPrefixKey = "errors.deadletterqueue.topic.name.prefix";
constexpr DurationMs kDeadLetterCreationTimeout{30'000};

bool accepts_dead_letters(const metadata::Image& image, const std::string& topic) {
  const metadata::ConfigValues& values = image.config({metadata::ResourceType::topic, topic});
  const auto text = values.find(kDeadLetterEnableKey);
  if (text == values.end()) return false;
  const auto value = configs::read_config_value(*configs::find_topic_key(kDeadLetterEnableKey), text->second);
  return value && value->integer != 0;
}

}  // namespace

Result<DeadLetterTarget> find_dead_letter_target(const Config& config, const metadata::Image& image,
                                                 std::string_view group_id, PartitionId source) {
  const auto broker_value = [&](const char* key) {
    return configs::effective_broker_value(config, image, key).value_or(configs::ConfigValue{});
  };
  const configs::ShareGroupSettings group = configs::share_group_settings(config, image, group_id);
  const std::string& name = group.dead_letter_topic;
  if (name.empty()) return Error{Errc::invalid, "the group config errors.deadletterqueue.topic.name is empty"};
  if (name.starts_with("__")) return Error{Errc::invalid, fmt::format("the topic name {} starts with __", name)};
  if (const std::string prefix = broker_value(kDeadLetterPrefixKey).text; !name.starts_with(prefix)) {
    return Error{Errc::invalid,
                 fmt::format("the topic name {} does not start with \"{}\" ({})", name, prefix, kDeadLetterPrefixKey)};
  }

  DeadLetterTarget target{.name = {name, {}}, .copies_records = group.dead_letter_copy_record};
  const auto topic = image.topic(name);
  if (!topic || topic->partitions.empty()) {
    if (broker_value(kDeadLetterAutoCreateKey).integer != 0) return target;
    return Error{Errc::invalid, fmt::format("the topic {} does not exist; create it with {}=true, or set {}=true", name,
                                            kDeadLetterEnableKey, kDeadLetterAutoCreateKey)};
  }
  if (!accepts_dead_letters(image, name)) {
    return Error{Errc::invalid, fmt::format("the topic {} lacks the config {}=true", name, kDeadLetterEnableKey)};
  }
  target.topic_id = topic->id;
  target.name.partition = {source.value % static_cast<std::int32_t>(topic->partitions.size())};
  if (const metadata::PartitionState* partition = image.partition(target.name)) target.leader = partition->leader;
  return target;
}

void request_dead_letter_topic(ClusterRole& role, const std::string& name, std::function<void(const Status&)> done) {
  const protocol::CreateTopicsRequest::Topic topic{
      .name = name,
      .num_partitions = -1,
      .replication_factor = -1,
      .configs = {{kDeadLetterEnableKey, "true"}, {"message.timestamp.type", "CreateTime"}}};
  role.create_topics({topic}, {}, kDeadLetterCreationTimeout, [done = std::move(done)](const TopicErrors& errors) {
    if (errors.empty()) return done({});
    const metadata::Refusal& error = errors.begin()->second;
    done({error.code, error.message});
  });
}

}  // namespace cordwood::broker::share_fetch
