#include "server/control/fault_json.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "base/text/json_string.h"
#include "base/text/log_escape.h"
#include "base/text/strings.h"
#include "broker/api/served_apis.h"
#include "broker/metadata/topic_name.h"
#include "command/command.h"
#include "protocol/error_code.h"
#include "server/control/json_body.h"

namespace cordwood::server {
namespace {

constexpr std::int64_t kMaxFaultDelayMs = 3'600'000;
constexpr std::int64_t kMaxFaultCount = 1'000'000'000;
// The limit of Kafka's protocol.
constexpr std::size_t kMaxFaultClientIdBytes = INT16_MAX;
// No name of an action, an API or an error is longer.
constexpr std::size_t kMaxFaultNameBytes = 100;

constexpr std::array kInjectableErrors = {
#define CORDWOOD_ERROR(name, number, retriable) protocol::ErrorCode::name,
#include "protocol/error_codes.inc"
#undef CORDWOOD_ERROR
};

Result<std::optional<std::string>> bounded_text(const JsonBody& body, std::string_view field, std::size_t max_bytes) {
  std::optional<std::string> text = TRY(body.text(field));
  if (text && text->size() > max_bytes) {
    return Error{Errc::invalid, fmt::format("{}: must be at most {} bytes long", field, max_bytes)};
  }
  return text;
}

// Kafka writes the same name as OffsetCommit and as OFFSET_COMMIT.
std::string without_case_and_underscores(std::string_view name) {
  std::string letters = to_ascii_lower(name);
  std::erase(letters, '_');
  return letters;
}

// Returns the index in `names` of the value of `field`, or nullopt if the field is not set. `hint` ends the error
// message if no name is similar.
Result<std::optional<std::size_t>> choose_by_name(const JsonBody& body, std::string_view field,
                                                  std::span<const std::string_view> names, std::string_view hint) {
  const std::optional<std::string> given = TRY(bounded_text(body, field, kMaxFaultNameBytes));
  if (!given) return std::optional<std::size_t>();
  std::vector<std::string> keys;
  for (const std::string_view name : names) keys.push_back(without_case_and_underscores(name));
  const auto index_of = [&keys](const std::string& key) {
    return static_cast<std::size_t>(std::ranges::find(keys, key) - keys.begin());
  };
  const std::string key = without_case_and_underscores(*given);
  if (index_of(key) < keys.size()) return std::optional(index_of(key));

  std::vector<std::string_view> similar;
  for (const std::string& near : cli::nearest_names(key, std::vector<std::string_view>(keys.begin(), keys.end()))) {
    similar.push_back(names[index_of(near)]);
  }
  return Error{
      Errc::invalid,
      fmt::format("{}: unknown name '{}'; {}", field, escape_for_log(*given),
                  similar.empty() ? std::string(hint) : fmt::format("did you mean {}?", fmt::join(similar, " or ")))};
}

Result<broker::FaultAction> parse_fault_action(const JsonBody& body) {
  const std::string hint = fmt::format("use one of {}", fmt::join(broker::kFaultActionNames, ", "));
  const std::optional<std::size_t> index = TRY(choose_by_name(body, "action", broker::kFaultActionNames, hint));
  if (!index) return Error{Errc::invalid, "action: is missing; " + hint};
  return static_cast<broker::FaultAction>(*index);
}

Result<std::optional<protocol::ErrorCode>> parse_fault_error(const JsonBody& body) {
  std::vector<std::string_view> names;
  for (const protocol::ErrorCode code : kInjectableErrors) names.push_back(protocol::name_of(code));
  const std::optional<std::size_t> index =
      TRY(choose_by_name(body, "error", names, "use Kafka's name for an error code, such as NOT_LEADER_OR_FOLLOWER"));
  return index ? std::optional(kInjectableErrors.at(*index)) : std::nullopt;
}

Result<std::optional<std::int16_t>> parse_fault_api(const JsonBody& body) {
  std::vector<std::string_view> names;
  for (const broker::ApiEntry& api : broker::api_table()) names.emplace_back(api.name);
  const std::optional<std::size_t> index =
      TRY(choose_by_name(body, "api", names, "use Kafka's name for an API that brokers serve, such as Produce"));
  return index ? std::optional(broker::api_table()[*index].key) : std::nullopt;
}

std::string fault_json_text(std::string_view text) {
  std::string json;
  append_json_string(json, text, JsonStyle::http);
  return json;
}

}  // namespace

Result<broker::FaultSpec> parse_fault_spec(std::string_view body) {
  const JsonBody json = TRY(JsonBody::parse(
      body, {"action", "error", "delay_ms", "api", "topic", "partition", "client_id", "broker", "count"}));
  broker::FaultSpec spec;
  spec.action = TRY(parse_fault_action(json));
  spec.error = TRY(parse_fault_error(json));
  spec.api_key = TRY(parse_fault_api(json));
  spec.topic = TRY(bounded_text(json, "topic", broker::metadata::kLongestTopicName));
  spec.client_id = TRY(bounded_text(json, "client_id", kMaxFaultClientIdBytes));
  const std::optional<std::int64_t> delay_ms = TRY(json.integer("delay_ms", 0, kMaxFaultDelayMs));
  const std::optional<std::int64_t> partition = TRY(json.integer("partition", 0, INT32_MAX));
  const std::optional<std::int64_t> broker_id = TRY(json.integer("broker", 0, INT32_MAX));
  const std::optional<std::int64_t> count = TRY(json.integer("count", 1, kMaxFaultCount));
  if (delay_ms) spec.delay = DurationMs{*delay_ms};
  if (partition) spec.partition = static_cast<std::int32_t>(*partition);
  if (broker_id) spec.broker = NodeId{static_cast<std::int32_t>(*broker_id)};
  if (count || json.is_null("count")) spec.count = count;
  return spec;
}

std::string fault_rule_json(const broker::FaultRule& rule) {
  const broker::FaultSpec& spec = rule.spec();
  const broker::FaultRule::State state = rule.state();
  const std::string null = "null";
  return fmt::format(
      R"({{"id":{},"action":{},"error":{},"delay_ms":{},"api":{},"topic":{},"partition":{},"client_id":{},)"
      R"("broker":{},"count":{},"hits":{},"active":{}}})",
      rule.id(), fault_json_text(broker::kFaultActionNames.at(std::to_underlying(spec.action))),
      spec.error ? fault_json_text(protocol::name_of(*spec.error)) : null,
      spec.delay ? std::to_string(spec.delay->value) : null,
      spec.api_key ? fault_json_text(broker::find_api(*spec.api_key)->name) : null,
      spec.topic ? fault_json_text(*spec.topic) : null, spec.partition ? std::to_string(*spec.partition) : null,
      spec.client_id ? fault_json_text(*spec.client_id) : null, spec.broker ? std::to_string(spec.broker->value) : null,
      spec.count ? std::to_string(*spec.count) : null, state.hits, state.is_active);
}

}  // namespace cordwood::server
