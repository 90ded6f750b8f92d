#include "broker/security/acl/topic_access.h"

#include <fmt/format.h>

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "broker/authorizer.h"
#include "broker/metadata/controller/admin_responses.h"
#include "broker/metadata/topic_name.h"

namespace cordwood::broker {
namespace {

using metadata::DeletedTopic;
using metadata::DeletionTarget;
using metadata::Refusal;
using protocol::ErrorCode;

bool is_allowed_on_topic(const Exchange& exchange, Operation operation, const std::string& topic) {
  return authorise(exchange, operation, Resource::topic, topic) == Verdict::allowed;
}

// The right on the cluster is only an alternative to that on each topic, so its absence is not logged.
bool is_allowed_on_all_topics(const Exchange& exchange, Operation operation) {
  return authorize_quietly(exchange, operation, Resource::cluster, kClusterResource) == Verdict::allowed;
}

// Returns the error for each distinct name that it has removed.
template <class Topic>
std::map<std::string, Refusal> remove_denied_topics(const Exchange& exchange, Operation operation,
                                                    std::vector<Topic>& topics, const Refusal& denial) {
  std::map<std::string, Refusal> errors;
  std::erase_if(topics, [&](const Topic& topic) {
    if (const auto earlier = errors.find(topic.name); earlier != errors.end()) {
      earlier->second = {ErrorCode::INVALID_REQUEST, "Duplicate topic name."};
      return true;
    }
    if (is_allowed_on_topic(exchange, operation, topic.name)) return false;
    errors.emplace(topic.name, denial);
    return true;
  });
  return errors;
}

// Returns nothing for a target that is allowed, or that decide_delete_topics() rejects whoever sends it.
std::optional<DeletedTopic> deny_topic_deletion(const Exchange& exchange, const metadata::Image& image,
                                                const DeletionTarget& target) {
  const bool has_id = !target.id.is_zero();
  if (target.name.has_value() == has_id) return std::nullopt;
  DeletedTopic denied{target.name, target.id, {ErrorCode::TOPIC_AUTHORIZATION_FAILED, "Topic authorization failed."}};
  if (target.name) {
    if (!is_allowed_on_topic(exchange, Operation::describe, *target.name)) return denied;
    if (!image.topic(*target.name) || is_allowed_on_topic(exchange, Operation::remove, *target.name))
      return std::nullopt;
    return denied;
  }
  const auto topic = image.topic(target.id);
  if (!topic || is_allowed_on_topic(exchange, Operation::remove, topic->name)) return std::nullopt;
  if (authorize_quietly(exchange, Operation::describe, Resource::topic, topic->name) == Verdict::allowed) {
    denied.name = topic->name;
  }
  return denied;
}

}  // namespace

std::vector<protocol::CreateTopicsResponse::Topic> authorize_topic_creation(const Exchange& exchange,
                                                                            protocol::CreateTopicsRequest& request) {
  std::vector<protocol::CreateTopicsResponse::Topic> entries;
  if (is_allowed_on_all_topics(exchange, Operation::create)) return entries;
  const Refusal denial{ErrorCode::TOPIC_AUTHORIZATION_FAILED, "Authorization failed."};
  for (auto& [name, error] : remove_denied_topics(exchange, Operation::create, request.topics, denial)) {
    if (name == kClusterMetadata && error.code == denial.code) {
      error = {ErrorCode::INVALID_REQUEST, fmt::format("Creation of internal topic {} is prohibited.", name)};
    }
    entries.push_back(metadata::failed_creation(name, error));
  }
  return entries;
}

void hide_unauthorized_configs(const Exchange& exchange, protocol::CreateTopicsResponse::Topic& entry) {
  if (entry.error_code != ErrorCode::NONE) return;
  if (authorize_quietly(exchange, Operation::describe_configs, Resource::topic, entry.name) == Verdict::allowed) return;
  entry.topic_config_error_code = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
  entry.num_partitions = -1;
  entry.replication_factor = -1;
  entry.configs.emplace();
}

std::vector<DeletedTopic> authorize_topic_deletion(const Exchange& exchange, const metadata::Image& image,
                                                   std::vector<DeletionTarget>& targets) {
  std::vector<DeletedTopic> entries;
  if (is_allowed_on_all_topics(exchange, Operation::remove)) return entries;
  std::map<std::pair<std::optional<std::string>, Uuid>, DeletedTopic> denied;
  std::erase_if(targets, [&](const DeletionTarget& target) {
    if (const auto earlier = denied.find({target.name, target.id}); earlier != denied.end()) {
      const char* message = target.name ? "Duplicate topic name." : "Duplicate topic id.";
      earlier->second = {target.name, target.id, {ErrorCode::INVALID_REQUEST, message}};
      return true;
    }
    std::optional<DeletedTopic> denial = deny_topic_deletion(exchange, image, target);
    if (!denial) return false;
    denied.emplace(std::pair(target.name, target.id), *std::move(denial));
    return true;
  });
  entries.reserve(denied.size());
  for (auto& [target, entry] : denied) entries.push_back(std::move(entry));
  return entries;
}

std::vector<metadata::GrownTopic> authorize_partition_creation(const Exchange& exchange,
                                                               protocol::CreatePartitionsRequest& request) {
  std::vector<metadata::GrownTopic> entries;
  const Refusal denial{ErrorCode::TOPIC_AUTHORIZATION_FAILED, std::nullopt};
  for (auto& [name, error] : remove_denied_topics(exchange, Operation::alter, request.topics, denial)) {
    entries.push_back({name, std::move(error)});
  }
  return entries;
}

}  // namespace cordwood::broker
