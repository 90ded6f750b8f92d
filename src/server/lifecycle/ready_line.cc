#include "server/lifecycle/ready_line.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <filesystem>
#include <system_error>
#include <vector>

#include "base/text/json_string.h"
#include "base/text/log_escape.h"
#include "net/address.h"
#include "server/command_line.h"
#include "server/settings/broker_settings.h"

namespace cordwood::server {
namespace {

std::string as_json_string(std::string_view text) {
  std::string json;
  append_json_string(json, text, JsonStyle::terminal);
  return json;
}

// A wildcard is not an address that a browser can open.
std::string inspector_url(const node::HttpEndpoint& http) {
  std::string url = http.url();
  for (const std::string_view wildcard : {"http://0.0.0.0:", "http://[::]:"}) {
    if (url.starts_with(wildcard)) url.replace(0, wildcard.size(), "http://localhost:");
  }
  return url;
}

}  // namespace

std::string ready_line(DurationNs took, node::Node& node) {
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
  if (node.http() != nullptr) line += "; inspector at " + inspector_url(*node.http());
  return escape_for_log(line) + "\n";
}

std::string json_ready_line(node::Node& node) {
  const broker::ListenerAddress& listener = node.config().listeners.front();
  std::error_code error;
  const std::filesystem::path directory = std::filesystem::canonical(node.config().log_dirs.front(), error);
  return fmt::format(
      R"({{"bootstrap_servers":{},"inspector_url":{},"cluster_id":{},"data_dir":{},"pid":{},"version":{}}})"
      "\n",
      as_json_string(net::to_text(local_host_of(listener), listener.port)),
      node.http() == nullptr ? "null" : as_json_string(inspector_url(*node.http())),
      as_json_string(node.broker().metadata_source().cluster_id()),
      as_json_string(error ? node.config().log_dirs.front() : directory.string()), ::getpid(),
      as_json_string(version_text()));
}

}  // namespace cordwood::server
