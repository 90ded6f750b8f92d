#include "broker/admin/config_description.h"

#include <fmt/format.h>

#include <charconv>
#include <string>
#include <utility>

#include "broker/configs/broker_configs.h"
#include "broker/configs/group_configs.h"
#include "broker/configs/loggers.h"
#include "broker/configs/topic_configs.h"
#include "broker/metadata/topic_name.h"

namespace cordwood::broker {
namespace {

using metadata::Image;
using metadata::ResourceType;
using protocol::ErrorCode;

constexpr const char* kMalformedRequest =
    "This most likely occurs because of a request being malformed by the client library or the message was sent to an "
    "incompatible broker. See the broker logs for more details.";

ConfigDescription refused(ErrorCode code, std::string message) {
  return {{code, std::move(message)}, {}};
}

ConfigDescription describe_topic(const Config& config, const Image& image, const std::string& name) {
  if (auto fault = metadata::topic_name_fault(name)) return refused(ErrorCode::INVALID_TOPIC_EXCEPTION, *fault);
  if (!image.topic(name)) return refused(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, "");
  ConfigDescription described;
  described.entries = configs::describe_topic_configs(config, image, image.config({ResourceType::topic, name}));
  return described;
}

// Nothing when `name` is this broker's id, else why it is not. `or_empty` is the part of the text that says what else
// would have been right.
std::optional<std::string> other_broker(const Config& config, const std::string& name, const char* or_empty) {
  std::int32_t id = 0;
  auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), id);
  if (error != std::errc{} || end != name.data() + name.size()) {
    return fmt::format("Broker id must be an integer, but it is: {}", name);
  }
  if (NodeId{id} == config.node_id) return {};
  return fmt::format("Unexpected broker id, expected {}{} but received {}", config.node_id, or_empty, id);
}

ConfigDescription describe_broker(const Config& config, const Image& image, const std::string& name) {
  ConfigDescription described;
  if (name.empty()) {
    described.entries = configs::describe_broker_defaults(config, image);
    return described;
  }
  if (auto fault = other_broker(config, name, " or empty string,")) return refused(ErrorCode::INVALID_REQUEST, *fault);
  described.entries = configs::describe_broker_configs(config, image);
  return described;
}

ConfigDescription describe_loggers(const ServiceEnvironment& env, const std::string& name) {
  if (name.empty()) return refused(ErrorCode::INVALID_REQUEST, "Broker id must not be empty");
  if (auto fault = other_broker(env.config, name, "")) return refused(ErrorCode::INVALID_REQUEST, *fault);
  ConfigDescription described;
  described.entries = configs::describe_loggers(env.logger);
  return described;
}

ConfigDescription describe_resource(const ServiceEnvironment& env, const Image& image,
                                    const metadata::ConfigResource& resource) {
  const std::string& name = resource.name;
  const Config& config = env.config;
  ConfigDescription described;
  switch (resource.type) {
    case ResourceType::topic:
      return describe_topic(config, image, name);
    case ResourceType::broker:
      return describe_broker(config, image, name);
    case ResourceType::broker_logger:
      return describe_loggers(env, name);
    case ResourceType::client_metrics:
      if (name.empty()) {
        return refused(ErrorCode::INVALID_REQUEST, "Client metrics subscription name must not be empty");
      }
      described.entries = configs::describe_client_metrics_configs(image.config({ResourceType::client_metrics, name}));
      return described;
    case ResourceType::group:
      if (name.empty()) return refused(ErrorCode::INVALID_REQUEST, "Group name must not be empty");
      described.entries = configs::describe_group_configs(config, image, image.config({ResourceType::group, name}));
      return described;
  }
  return refused(ErrorCode::INVALID_REQUEST, kMalformedRequest);
}

}  // namespace

const ConfigDescription& ConfigDescriber::describe(const metadata::ConfigResource& resource) {
  if (resource.type == ResourceType::topic && image_->topic(resource.name) && image_->config(resource).empty()) {
    if (!topic_without_overrides_) topic_without_overrides_ = describe_resource(env_, *image_, resource);
    return *topic_without_overrides_;
  }
  if (last_resource_ != resource) {
    last_ = describe_resource(env_, *image_, resource);
    last_resource_ = resource;
  }
  return last_;
}

}  // namespace cordwood::broker
