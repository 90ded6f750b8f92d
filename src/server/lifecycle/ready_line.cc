#include "server/lifecycle/ready_line.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <filesystem>
#include <system_error>
#include <vector>

#include "base/text/json_string.h"
#include "base/text/log_escape.h"
#include "security/transport/address.h"
#include "server/command_line.h"
#include "server/settings/broker_settings.h"

namespace cordwood::server {
namespace {

std::string as_json_string(std::string_view text) {
  std::string json;
  append_json_string(json, text, JsonStyle::terminal);
  return json;
}

std::string json_string_or_null(const std::string& text) {
  return text.empty() ? "null" : as_json_string(text);
}

// The members that the lines of a broker and of a cluster share, without braces.
std::string common_json_members(const std::string& servers, const std::string& inspector, const std::string& cluster_id,
                                const std::string& data_dir, const std::string& token_file) {
  std::error_code error;
  const std::filesystem::path directory = std::filesystem::canonical(data_dir, error);
  return fmt::format(
      R"("bootstrap_servers":{},"inspector_url":{},"cluster_id":{},"data_dir":{},"pid":{},"version":{}{})",
      as_json_string(servers), json_string_or_null(inspector), as_json_string(cluster_id),
      as_json_string(error ? data_dir : directory.string()), ::getpid(), as_json_string(version_text()),
      token_file.empty() ? "" : R"(,"inspector_token_file":)" + as_json_string(token_file));
}

std::string control_json_members(const ControlPort* control) {
  return fmt::format(R"(,"control_url":{},"control_token":{})",
                     json_string_or_null(control == nullptr ? "" : control->endpoint().url()),
                     json_string_or_null(control == nullptr ? "" : control->endpoint().rules().token));
}

std::string inspector_clause(const std::string& url, const std::string& token_file) {
  return fmt::format("; inspector at {}{}", url, token_file.empty() ? "" : " (its token is in " + token_file + ")");
}

}  // namespace

std::string inspector_url(const node::HttpEndpoint& http) {
  std::string url = http.url();
  for (const std::string_view wildcard : {"://0.0.0.0:", "://[::]:"}) {
    if (const std::size_t at = url.find(wildcard); at != std::string::npos)
      url.replace(at, wildcard.size(), "://localhost:");
  }
  return url;
}

std::string ready_line(DurationNs took, node::Node& node, const std::string& token_file) {
  std::vector<std::string> listeners;
  for (const auto& bound : node.listeners()) {
    listeners.push_back(fmt::format("{}://{}", bound.name, net::to_text(bound.host, bound.port)));
  }
  std::string line = fmt::format("Cordwood {} ready in {} ms: {}, cluster id {}, data in {}", version_text(),
                                 (took.value + 500'000) / 1'000'000, fmt::join(listeners, ","),
                                 node.broker().metadata_source().cluster_id(), fmt::join(node.config().log_dirs, ","));
  if (const std::size_t count = node.broker().partitions().loading(); count > 0) {
    line += fmt::format("; {} {} still recovering", count, count == 1 ? "partition is" : "partitions are");
  }
  if (node.http() != nullptr) line += inspector_clause(inspector_url(*node.http()), token_file);
  return escape_for_log(line) + "\n";
}

std::string json_ready_line(node::Node& node, const ControlPort* control, const std::string& token_file) {
  const broker::ListenerAddress& listener = node.config().listeners.front();
  return fmt::format(
      "{{{}{}}}\n",
      common_json_members(net::to_text(local_host_of(listener), listener.port),
                          node.http() == nullptr ? "" : inspector_url(*node.http()),
                          node.broker().metadata_source().cluster_id(), node.config().log_dirs.front(), token_file),
      control == nullptr ? "" : control_json_members(control));
}

std::string ready_line(DurationNs took, const node::LocalCluster& cluster, const std::string& data_dir,
                       const std::string& token_file) {
  const std::vector<node::LocalBroker> brokers = cluster.brokers();
  std::string line =
      fmt::format("Cordwood {} ready in {} ms: {} {} at {}, cluster id {}, data in {}", version_text(),
                  (took.value + 500'000) / 1'000'000, brokers.size(), brokers.size() == 1 ? "broker" : "brokers",
                  cluster.bootstrap_servers(), cluster.cluster_id(), data_dir);
  if (!brokers.front().inspector_url.empty()) line += inspector_clause(brokers.front().inspector_url, token_file);
  return escape_for_log(line) + "\n";
}

std::string json_ready_line(const node::LocalCluster& cluster, const std::string& data_dir, const ControlPort* control,
                            const std::string& token_file) {
  const std::vector<node::LocalBroker> brokers = cluster.brokers();
  std::vector<std::string> entries;
  entries.reserve(brokers.size());
  for (const node::LocalBroker& broker : brokers) {
    entries.push_back(fmt::format(R"({{"id":{},"address":{},"inspector_url":{}}})", broker.id.value,
                                  as_json_string(broker.address), json_string_or_null(broker.inspector_url)));
  }
  return fmt::format(R"({{{},"brokers":[{}]{}}})"
                     "\n",
                     common_json_members(cluster.bootstrap_servers(), brokers.front().inspector_url,
                                         cluster.cluster_id(), data_dir, token_file),
                     fmt::join(entries, ","), control_json_members(control));
}

}  // namespace cordwood::server
