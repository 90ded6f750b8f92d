#include "offline/change/inspector_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "base/text/strings.h"

namespace cordwood::offline {
namespace {

constexpr int kInspectorPort = 9192;
constexpr DurationMs kLookPatience{60'000};
// A compaction of a large log takes its time.
constexpr DurationMs kChangePatience{6 * 60 * 60 * 1000};

Error no_address(std::string_view text) {
  // The query may hold the token.
  return Error{Errc::invalid, fmt::format("'{}' is not a valid inspector address. Use http://HOST:PORT or https://HOST:PORT",
                                          text.substr(0, text.find('?')))};
}

Result<std::shared_ptr<const security::TlsContext>> inspector_tls_context(const std::string& ca_file, cli::Session& session) {
  security::Settings settings;
  if (!ca_file.empty()) {
    settings.set("ssl.truststore.type", "PEM");
    settings.set("ssl.truststore.location", ca_file, "--ca-file");
  }
  MemoryLogger unread;
  return security::TlsContext::for_client(settings, {session.files, session.clock, unread});
}

Errc code_of(int status) {
  switch (status) {
    case 404: return Errc::not_found;
    case 409: return Errc::locked;
    default: return status < 500 ? Errc::invalid : Errc::io;
  }
}

}  // namespace

Result<InspectorAddress> parse_inspector_address(std::string_view text) {
  std::string_view rest = text;
  InspectorAddress address;
  address.uses_tls = rest.starts_with("https://");
  if (address.uses_tls || rest.starts_with("http://")) rest.remove_prefix(rest.find("//") + 2);
  const std::size_t path = std::min(rest.find('/'), rest.find('?'));
  if (path != std::string_view::npos) {
    std::string_view behind = rest.substr(path);
    rest = rest.substr(0, path);
    while (behind.starts_with('/')) behind.remove_prefix(1);
    constexpr std::string_view kToken = "?token=";
    if (!behind.empty() && !behind.starts_with(kToken)) return no_address(text);
    if (!behind.empty()) address.token = std::string(behind.substr(kToken.size()));
  }
  const bool is_odd = std::ranges::any_of(text, [](char c) { return c <= ' ' || c == 0x7f || c == ','; });
  if (rest.empty() || is_odd) return no_address(text);
  // An address for clients of Kafka may have colons in its host; here such a one has brackets.
  const bool has_brackets = rest.starts_with('[');
  const auto colons = std::ranges::count(rest, ':');
  if (!has_brackets && colons > 1) return no_address(text);
  const bool has_port = has_brackets ? !rest.ends_with(']') : colons == 1;
  const auto servers = client::parse_bootstrap_servers(has_port ? std::string(rest) : fmt::format("{}:{}", rest, kInspectorPort));
  if (!servers || servers->size() != 1) return no_address(text);
  address.server = servers->front();
  return address;
}

std::string encode_path_word(std::string_view word) {
  std::string out;
  for (char c : word) {
    const bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || std::string_view("-._~").find(c) != std::string_view::npos;
    if (plain) {
      out += c;
    } else {
      out += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
  }
  return out;
}

Result<boost::json::object> InspectorClient::call(client::HttpCall call, DurationMs patience) {
  call.bearer_token = address_.token;
  if (address_.uses_tls && !tls_) tls_ = TRY(inspector_tls_context(address_.ca_file, session_));
  call.tls = tls_;
  auto reply = client::call_http(address_.server, call, patience, session_.clock, [&] { return !session_.interrupted; });
  const std::string where = address_.server.to_string();
  if (!reply && reply.error().code == Errc::corrupt) {
    return Error{Errc::unsupported, fmt::format("the server at {} is not a Cordwood inspector{}", where,
                                                address_.uses_tls ? "" : ", or its URL must start with https://")};
  }
  if (!reply && reply.error().code == Errc::invalid) {
    return Error{Errc::invalid, fmt::format("{}. Use the URL that the broker logs at startup, and pass the certificate "
                                            "of its CA with --ca-file", trim_characters(reply.error().what, "."))};
  }
  if (!reply && reply.error().code == Errc::io) {
    return Error{Errc::io, fmt::format("{}; --inspector needs the URL that a running Cordwood broker logs at startup "
                                       "(Apache Kafka has no inspector)", reply.error().message())};
  }
  if (!reply) return reply.error();
  boost::json::error_code wrong;
  const boost::json::value value = boost::json::parse(reply->body, wrong);
  if (wrong || !value.is_object()) return Error{Errc::unsupported, fmt::format("the server at {} is not a Cordwood inspector", where)};
  if (reply->status == 200) return value.as_object();
  const boost::json::value* sentence = value.as_object().if_contains("error");
  std::string text = sentence != nullptr && sentence->is_string() ? std::string(sentence->as_string()) : fmt::format("HTTP status {}", reply->status);
  if (reply->status == 401) text = fmt::format("the inspector at {} requires a token. Pass --token with the token "
                                               "that the broker was configured with or logged at startup, or --token-file with "
                                               "the file that it named", where);
  return Error{code_of(reply->status), std::move(text)};
}

Result<boost::json::object> InspectorClient::get(const std::string& target) { return call({.target = target}, kLookPatience); }

Result<boost::json::object> InspectorClient::post(const std::string& target, const boost::json::object& body) {
  return call({.method = "POST", .target = target, .body = boost::json::serialize(body)}, kChangePatience);
}

Result<void> InspectorClient::check_broker(Wanted wanted) {
  const boost::json::object about = TRY(get("/api/v1/about"));
  const std::string where = address_.server.to_string();
  const boost::json::value* mode = about.if_contains("mode");
  const boost::json::value* actions = about.if_contains("actions");
  if (mode == nullptr || !mode->is_string() || actions == nullptr || !actions->is_bool()) {
    return Error{Errc::unsupported, fmt::format("the server at {} is not a Cordwood inspector", where)};
  }
  if (mode->as_string() != "broker") {
    return Error{Errc::unsupported, fmt::format("{} is `cordwood inspect` showing a directory, not a running broker", where)};
  }
  if (wanted == Wanted::changes && !actions->as_bool()) {
    return Error{Errc::unsupported, fmt::format("the broker at {} does not allow changes through its inspector. "
                                                "Start it with cordwood.inspector.actions=true, or without any "
                                                "settings", where)};
  }
  return {};
}

}  // namespace cordwood::offline
