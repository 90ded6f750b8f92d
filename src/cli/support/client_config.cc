#include "cli/support/client_config.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>

#include "base/text/strings.h"
#include "cli/support/java.h"
#include "record/batch.h"

namespace cordwood::cli {
namespace {

std::string trimmed(std::string_view text) {
  return std::string(trim_characters(text, " \t\r\n"));
}

// Reads properties one by one.
class PropertyReader {
 public:
  explicit PropertyReader(const Properties& properties) : properties_(properties) {}

  bool has(std::string_view key) const { return has_property(properties_, key); }
  std::string text(std::string_view key) const { return trimmed(property(properties_, key)); }

  // `type` is Kafka's: INT or LONG.
  template <class Number>
  Result<void> number(std::string_view key, Number& into, std::int64_t least) const {
    if (!has(key)) return {};
    std::string given = text(key);
    std::string_view digits = given;
    if (digits.starts_with('+')) digits.remove_prefix(1);
    Number value = 0;
    auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), value);
    if (error != std::errc() || end != digits.data() + digits.size()) {
      return Error{Errc::invalid, fmt::format("Invalid value {} for configuration {}: Not a number of type {}", given,
                                              key, sizeof(Number) == 4 ? "INT" : "LONG")};
    }
    if (value < least) {
      return Error{Errc::invalid,
                   fmt::format("Invalid value {} for configuration {}: Value must be at least {}", value, key, least)};
    }
    into = value;
    return {};
  }
  template <class Number>
  Result<void> duration(std::string_view key, DurationMs& into, std::int64_t least) const {
    auto value = static_cast<Number>(into.value);
    TRY(number(key, value, least));
    into = {value};
    return {};
  }
  Result<void> boolean(std::string_view key, bool& into) const {
    if (!has(key)) return {};
    std::string given = text(key);
    const std::string lower = to_ascii_lower(given);
    if (lower != "true" && lower != "false") {
      return Error{
          Errc::invalid,
          fmt::format("Invalid value {} for configuration {}: Expected value to be either true or false", given, key)};
    }
    into = lower == "true";
    return {};
  }
  Result<std::string> one_of(std::string_view key, std::string_view otherwise,
                             std::initializer_list<std::string_view> allowed) const {
    if (!has(key)) return std::string(otherwise);
    std::string given = text(key);
    if (std::ranges::find(allowed, std::string_view(given)) == allowed.end()) {
      return Error{Errc::invalid, fmt::format("Invalid value {} for configuration {}: String must be one of: {}", given,
                                              key, fmt::join(allowed, ", "))};
    }
    return given;
  }

 private:
  const Properties& properties_;
};

// Of "by_duration:PT1H"; nothing for any other text.
std::optional<DurationMs> duration_of_reset(std::string_view reset) {
  constexpr std::string_view kByDuration = "by_duration:";
  if (!reset.starts_with(kByDuration)) return {};
  const auto ms = parse_java_duration(reset.substr(kByDuration.size()));
  if (!ms || *ms < 0) return {};
  return DurationMs{*ms};
}

Result<void> read_socket_buffers(const PropertyReader& reader, client::SocketBuffers& buffers) {
  TRY(reader.number("send.buffer.bytes", buffers.send_bytes, -1));
  return reader.number("receive.buffer.bytes", buffers.receive_bytes, -1);
}

// Reads group.protocol, and rejects the settings that belong to the other protocol.
Result<void> read_group_protocol(const PropertyReader& reader, client::GroupOptions& group) {
  const std::string name = reader.has("group.protocol") ? reader.text("group.protocol") : "classic";
  const bool is_classic = equals_ignoring_case(name, "classic");
  if (!is_classic && !equals_ignoring_case(name, "consumer")) {
    return Error{Errc::invalid, fmt::format("Invalid value {} for configuration group.protocol: String must be one of "
                                            "(case insensitive): CONSUMER, CLASSIC",
                                            name)};
  }
  std::vector<std::string_view> misplaced{"partition.assignment.strategy", "heartbeat.interval.ms", "session.timeout.ms"};
  if (is_classic) misplaced = {"group.remote.assignor"};
  misplaced.insert(misplaced.end(), {"share.acknowledgement.mode", "share.acquire.mode"});
  std::erase_if(misplaced, [&](std::string_view key) { return reader.text(key).empty(); });
  if (!misplaced.empty()) {
    return Error{Errc::invalid,
                 fmt::format("{} cannot be set when group.protocol={}", fmt::join(misplaced, ", "), to_ascii_upper(name))};
  }
  group.protocol = is_classic ? client::GroupProtocol::classic : client::GroupProtocol::consumer;
  if (reader.has("group.remote.assignor")) group.remote_assignor = reader.text("group.remote.assignor");
  return {};
}

Result<void> read_transaction_options(const PropertyReader& reader, client::ProducerOptions& options) {
  TRY(reader.duration<std::int32_t>("transaction.timeout.ms", options.transaction_timeout, INT32_MIN));
  if (!reader.has("transactional.id")) return {};
  options.transactional_id = reader.text("transactional.id");
  if (options.transactional_id.empty()) {
    return Error{Errc::invalid, "Invalid value  for configuration transactional.id: String must be non-empty"};
  }
  if (!options.idempotence)
    return Error{Errc::invalid, "Cannot set a transactional.id without also enabling idempotence."};
  return {};
}

}  // namespace

bool has_property(const Properties& properties, std::string_view key) {
  return std::ranges::any_of(properties, [&](const auto& pair) { return pair.first == key; });
}

void set_property(Properties& properties, std::string_view key, std::string value) {
  std::erase_if(properties, [&](const auto& pair) { return pair.first == key; });
  properties.emplace_back(std::string(key), std::move(value));
}

Result<Properties> pairs_of(const std::vector<std::string>& words) {
  Properties pairs;
  for (const std::string& word : words) {
    auto equals = word.find('=');
    if (equals == 0 || word.empty())
      return Error{Errc::invalid, fmt::format("Invalid command line properties: {}", without_secret(word))};
    set_property(pairs, word.substr(0, equals), equals == std::string::npos ? "" : word.substr(equals + 1));
  }
  return pairs;
}

Result<client::ClusterOptions> client_cluster(const Properties& properties, Session& session) {
  client::ClusterOptions options;
  options.bootstrap = TRY(bootstrap_servers(session, property(properties, "bootstrap.servers")));
  options = TRY(cluster_options(properties, std::move(options)));
  options.security = TRY(open_client_security(properties, session));
  options.pause = [&session](DurationMs wait) { return pause(session, wait); };
  return options;
}

JavaError client_not_constructed(std::string_view kind, const Error& error) {
  JavaError cause{"org.apache.kafka.common.config.ConfigException", error.what};
  if (error.what.starts_with("Configuration '") || error.what.starts_with("Invalid value ")) return cause;
  return with_cause({"org.apache.kafka.common.KafkaException", fmt::format("Failed to construct kafka {}", kind)},
                    std::move(cause));
}

std::string java_config_error(const Error& error) {
  return fmt::format("org.apache.kafka.common.config.ConfigException: {}", error.what);
}

Result<client::ProducerOptions> producer_options(const Properties& properties) {
  PropertyReader reader(properties);
  client::ProducerOptions options;
  std::string acks = TRY(reader.one_of("acks", "all", {"all", "-1", "0", "1"}));
  options.acks = static_cast<std::int16_t>(acks == "0" ? 0 : acks == "1" ? 1 : -1);
  std::string codec = TRY(reader.one_of("compression.type", "none", {"none", "gzip", "snappy", "lz4", "zstd"}));
  options.batching.compression.codec = *record::codec_from_name(codec);
  if (codec == "gzip" || codec == "lz4" || codec == "zstd") {
    std::string key = fmt::format("compression.{}.level", codec);
    std::int32_t level = 0;
    TRY(reader.number(key, level, INT32_MIN));
    auto in_range = [&](int low, int high) { return level >= low && level <= high; };
    bool allowed = codec == "gzip"  ? level == -1 || in_range(1, 9)
                   : codec == "lz4" ? in_range(1, 17)
                                    : in_range(-131072, 22);
    if (reader.has(key) && !allowed) {
      return Error{Errc::invalid,
                   fmt::format("Invalid value {} for configuration {}: not a valid compression level for {}", level, key, codec)};
    }
    if (reader.has(key)) options.batching.compression.level = level;
  }
  TRY(read_socket_buffers(reader, options.socket_buffers));
  TRY(reader.number("batch.size", options.batching.batch_size, 0));
  TRY(reader.duration<std::int64_t>("linger.ms", options.linger, 0));
  TRY(reader.number("buffer.memory", options.buffer_memory, 0));
  std::int32_t largest_request = static_cast<std::int32_t>(options.max_request_size);
  TRY(reader.number("max.request.size", largest_request, 0));
  options.max_request_size = largest_request;
  TRY(reader.number("retries", options.retries, 0));
  TRY(reader.number("max.in.flight.requests.per.connection", options.max_in_flight, 1));
  TRY(reader.boolean("partitioner.ignore.keys", options.ignore_keys));
  TRY(reader.duration<std::int64_t>("retry.backoff.ms", options.retry_backoff, 0));
  TRY(reader.duration<std::int64_t>("retry.backoff.max.ms", options.retry_backoff_max, 0));
  TRY(reader.duration<std::int32_t>("delivery.timeout.ms", options.delivery_timeout, 0));
  TRY(reader.duration<std::int32_t>("request.timeout.ms", options.request_timeout, 0));
  TRY(reader.duration<std::int64_t>("max.block.ms", options.max_block, 0));
  TRY(reader.duration<std::int64_t>("metadata.max.age.ms", options.metadata_max_age, 0));
  if (options.delivery_timeout < options.linger + options.request_timeout) {
    if (reader.has("delivery.timeout.ms")) {
      return Error{Errc::invalid,
                   "delivery.timeout.ms should be equal to or larger than linger.ms + request.timeout.ms"};
    }
    options.delivery_timeout = options.linger + options.request_timeout;
  }
  TRY(reader.boolean("enable.idempotence", options.idempotence));
  const bool asked_for = reader.has("enable.idempotence") && options.idempotence;
  if (options.acks != -1 || options.retries == 0) {
    if (asked_for && options.retries == 0)
      return Error{Errc::invalid, "Must set retries to non-zero when using the idempotent producer."};
    if (asked_for) {
      return Error{
          Errc::invalid,
          "Must set acks to all in order to use the idempotent producer. Otherwise we cannot guarantee idempotence."};
    }
    options.idempotence = false;
  }
  constexpr std::int32_t kMostWithIdempotence = 5;
  if (options.idempotence && options.max_in_flight > kMostWithIdempotence) {
    if (asked_for) {
      return Error{Errc::invalid,
                   "Must set max.in.flight.requests.per.connection to at most 5 to use the idempotent producer."};
    }
    options.idempotence = false;
  }
  TRY(read_transaction_options(reader, options));
  return options;
}

Result<client::ConsumerOptions> consumer_options(const Properties& properties) {
  PropertyReader reader(properties);
  client::ConsumerOptions options;
  TRY(read_group_protocol(reader, options.group));
  options.group.group_id = reader.text("group.id");
  options.group.rack = reader.text("client.rack");
  if (std::string instance = reader.text("group.instance.id"); !instance.empty()) options.group.instance_id = instance;
  TRY(reader.duration<std::int32_t>("session.timeout.ms", options.group.session_timeout, 0));
  TRY(reader.duration<std::int32_t>("max.poll.interval.ms", options.group.rebalance_timeout, 1));
  TRY(reader.duration<std::int32_t>("heartbeat.interval.ms", options.group.heartbeat_interval, 0));
  if (reader.has("heartbeat.interval.ms") && options.group.heartbeat_interval >= options.group.session_timeout) {
    return Error{Errc::invalid, "Heartbeat must be set lower than the session timeout"};
  }
  TRY(reader.duration<std::int64_t>("retry.backoff.ms", options.retry_backoff, 0));
  TRY(reader.duration<std::int64_t>("retry.backoff.max.ms", options.retry_backoff_max, 0));
  options.group.retry_backoff = options.retry_backoff;
  if (reader.has("partition.assignment.strategy")) {
    options.group.assignors.clear();
    std::string names = reader.text("partition.assignment.strategy");
    for (std::string_view rest = names; !rest.empty();) {
      auto comma = std::min(rest.find(','), rest.size());
      std::string name = trimmed(rest.substr(0, comma));
      rest.remove_prefix(std::min(comma + 1, rest.size()));
      auto assignor = client::assignor_from_name(name);
      if (!assignor)
        return Error{Errc::unsupported, fmt::format("partition.assignment.strategy: the assignor {} was not found. "
                                                    "Only Kafka's built-in assignors are supported", name)};
      options.group.assignors.push_back(*assignor);
    }
  }
  std::string reset = reader.has("auto.offset.reset") ? reader.text("auto.offset.reset") : "latest";
  if (reset == "earliest") {
    options.reset = client::OffsetReset::earliest;
  } else if (reset == "none") {
    options.reset = client::OffsetReset::none;
  } else if (const auto duration = duration_of_reset(reset)) {
    options.reset = client::OffsetReset::by_duration;
    options.reset_duration = *duration;
  } else if (reset != "latest") {
    return Error{
        Errc::invalid,
        fmt::format("Invalid value {} for configuration auto.offset.reset: Invalid value `{}` for configuration "
                    "auto.offset.reset. The value must be either 'earliest', 'latest', 'none' or of the format "
                    "'by_duration:<PnDTnHnMn.nS.>'.",
                    reset, reset)};
  }
  std::string isolation =
      TRY(reader.one_of("isolation.level", "read_uncommitted", {"read_committed", "read_uncommitted"}));
  if (isolation == "read_committed") options.isolation = client::Isolation::read_committed;
  TRY(read_socket_buffers(reader, options.socket_buffers));
  TRY(reader.number("fetch.min.bytes", options.fetch_min_bytes, 0));
  TRY(reader.duration<std::int32_t>("fetch.max.wait.ms", options.fetch_max_wait, 0));
  TRY(reader.number("fetch.max.bytes", options.fetch_max_bytes, 0));
  TRY(reader.number("max.partition.fetch.bytes", options.max_partition_fetch_bytes, 0));
  TRY(reader.boolean("check.crcs", options.check_crcs));
  TRY(reader.boolean("allow.auto.create.topics", options.create_topics));
  TRY(reader.boolean("exclude.internal.topics", options.exclude_internal_topics));
  TRY(reader.boolean("enable.auto.commit", options.auto_commit));
  TRY(reader.duration<std::int32_t>("auto.commit.interval.ms", options.auto_commit_interval, 0));
  TRY(reader.duration<std::int64_t>("metadata.max.age.ms", options.metadata_max_age, 0));
  return options;
}

Result<client::ShareConsumerOptions> share_consumer_options(Properties properties) {
  const PropertyReader reader(properties);
  std::vector<std::string_view> unsupported{
      "auto.offset.reset",   "enable.auto.commit", "group.instance.id",     "isolation.level", "partition.assignment.strategy",
      "interceptor.classes", "session.timeout.ms", "heartbeat.interval.ms", "group.protocol",  "group.remote.assignor"};
  std::erase_if(unsupported, [&](std::string_view key) { return !reader.has(key); });
  if (!unsupported.empty()) {
    return Error{Errc::invalid, fmt::format("{} cannot be set when using a share group.", fmt::join(unsupported, ", "))};
  }
  const auto invalid_mode = [&](std::string_view key, std::string_view choices) {
    return Error{Errc::invalid, fmt::format("Invalid value {0} for configuration {1}: Invalid value `{0}` for "
                                            "configuration {1}. The value must either be {2}.",
                                            reader.text(key), key, choices)};
  };
  // The commands acknowledge every record in either mode.
  if (const std::string mode = reader.text("share.acknowledgement.mode");
      reader.has("share.acknowledgement.mode") && mode != "implicit" && mode != "explicit") {
    return invalid_mode("share.acknowledgement.mode", "'implicit' or 'explicit'");
  }
  client::ShareConsumerOptions options;
  if (const std::string mode = to_ascii_lower(reader.text("share.acquire.mode")); mode == "record_limit") {
    options.acquire_mode = client::AcquireMode::record_limit;
  } else if (reader.has("share.acquire.mode") && mode != "batch_optimized") {
    return invalid_mode("share.acquire.mode", "'batch_optimized' or 'record_limit'");
  }
  TRY(reader.number("max.poll.records", options.max_poll_records, 1));
  std::erase_if(properties, [](const auto& pair) { return pair.first.starts_with("share."); });
  options.common = TRY(consumer_options(properties));
  return options;
}

}  // namespace cordwood::cli
