#include "decoding/schemas/registry_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/clock.h"
#include "decoding/schemas/schema_json.h"
#include "security/http/http_client.h"
#include "security/tls/tls_context.h"

namespace cordwood::decoding {
namespace {

constexpr std::int32_t kMaxLikelySchemaId = 1'000'000;  // Confluent Cloud starts at 100,001
constexpr DurationMs kRegistryMissLifetime{5000};
constexpr std::size_t kMaxRegistryMisses = 1000;

// A subject is any text, such as "google/protobuf/any.proto", and comes from the registry instead of the operator.
std::string encode_path_segment(std::string_view text) {
  const bool is_only_dots = text.find_first_not_of('.') == std::string_view::npos;
  std::string encoded;
  for (const char c : security::form_encode(text)) {
    if (c == '+') {
      encoded += "%20";
    } else if (is_only_dots) {
      encoded += "%2E";
    } else {
      encoded += c;
    }
  }
  return encoded;
}

// The body is not quoted, because it may repeat the credentials.
Error error_of_registry_status(int status) {
  if (status == 400 || status == 404 || status == 422) return {Errc::not_found, "does not have it"};
  std::string_view advice;
  if (status == 401 || status == 403) advice = "; check basic.auth.user.info";
  if (status / 100 == 3) advice = "; redirects are not followed, so configure the final URL";
  return {Errc::io, fmt::format("responded with the HTTP status {}{}", status, advice)};
}

// An error's text continues "the registry URL".
SchemaStore::Found document_of_reply(const Result<security::HttpReply>& reply) {
  if (!reply && reply.error().code == Errc::limit) return Error{Errc::limit, "sent too much: " + reply.error().what};
  if (!reply) return Error{Errc::io, "is unreachable: " + reply.error().message()};
  if (reply->status != 200) return error_of_registry_status(reply->status);
  const Result<JsonValue> json = parse_schema_json(reply->body);
  if (!json) return Error{Errc::io, "did not respond with JSON; check the URL"};
  Result<SchemaDocument> document = read_schema_document(*json);
  if (!document) return Error{Errc::invalid, "sent an unusable response: " + document.error().what};
  return std::make_shared<const SchemaDocument>(std::move(*document));
}

}  // namespace

RegistryStore::RegistryStore(RegistrySettings settings, const security::Environment& environment, std::stop_token stop)
    : settings_(std::move(settings)), environment_(environment), stop_(std::move(stop)) {}

Result<void> RegistryStore::prepare_tls() {
  const auto uses_tls = [](const auto& server) { return server.url.scheme == security::Url::Scheme::https; };
  if (!tls_ && std::ranges::any_of(settings_.servers, uses_tls)) {
    tls_ = TRY(security::TlsContext::for_client(settings_.tls, environment_));
  }
  return {};
}

SchemaStore::Found RegistryStore::find(const SchemaId& id, std::string_view /*subject*/) {
  const auto* const number = std::get_if<std::int32_t>(&id);
  const bool is_likely = number == nullptr || *number <= kMaxLikelySchemaId;
  return get(fmt::format("/schemas/{}/{}", number != nullptr ? "ids" : "guids", schema_id_text(id)),
             is_likely ? likely_id_throttle_ : unlikely_id_throttle_);
}

SchemaStore::Found RegistryStore::find_reference(const SchemaReference& reference) {
  const bool is_latest = reference.version == kLatestSchemaVersion;
  const std::string path = fmt::format("/subjects/{}/versions/{}", encode_path_segment(reference.subject),
                                       is_latest ? "latest" : std::to_string(reference.version));
  Found found = get(path, likely_id_throttle_);
  if (found || found.error().code != Errc::not_found) return found;
  // A soft-deleted schema is served by its id, but its soft-deleted references only on request.
  return get(path + "?deleted=true", likely_id_throttle_);
}

SchemaStore::Found RegistryStore::get(const std::string& path, LookupThrottle& throttle) {
  const MonotonicNs start = environment_.clock.monotonic();
  if (const auto miss = misses_.find(path); miss != misses_.end() && start < miss->second.expiry) {
    return miss->second.error;
  }
  if (!outage_throttle_.allows(start)) return outage_;
  if (!throttle.allows(start)) {
    return Error{Errc::locked, "the registry was not asked, because too many other ids were unknown; try again later"};
  }
  Found found = ask_servers(path);
  if (found) return found;
  const MonotonicNs end = environment_.clock.monotonic();
  if (found.error().code == Errc::io) {
    outage_ = found.error();
    outage_throttle_.pause(start, end);
  } else {
    throttle.charge(start, end);
    if (misses_.size() >= kMaxRegistryMisses) misses_.clear();
    misses_.insert_or_assign(path, Miss{found.error(), end + to_ns(kRegistryMissLifetime)});
  }
  return found;
}

SchemaStore::Found RegistryStore::ask_servers(const std::string& path) {
  if (const Result<void> prepared = prepare_tls(); !prepared) return Error{Errc::io, prepared.error().message()};
  std::string failures;
  for (std::size_t tried = 0; tried < settings_.servers.size(); ++tried) {
    Found found = ask(settings_.servers[current_server_], path);
    if (found || found.error().code != Errc::io) return found;
    failures += (failures.empty() ? "" : "; ") + found.error().what;
    current_server_ = (current_server_ + 1) % settings_.servers.size();
  }
  return Error{Errc::io, failures};
}

SchemaStore::Found RegistryStore::ask(const RegistrySettings::Server& server, const std::string& path) const {
  security::HttpServerAccess access{.url = server.url,
                                    .tls = tls_,
                                    .connect_timeout = settings_.connect_timeout,
                                    .reply_timeout = settings_.read_timeout};
  access.url.target += path;
  Found found = document_of_reply(
      security::send_http(access, {.authorization = server.authorization}, environment_.clock, stop_));
  if (!found) found.error().what = fmt::format("the registry {} {}", server.url.describe(), found.error().what);
  return found;
}

}  // namespace cordwood::decoding
