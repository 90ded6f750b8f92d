#include "inspector/service.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/crc32c.h"
#include "inspector/api.h"
#include "inspector/contents/topic_schemas.h"
#include "inspector/page_assets.h"
#include "inspector/token_page.h"
#include "node/metrics.h"

namespace cordwood::inspector {
namespace {

using node::text_answer;

std::function<std::string()> metrics_of(const ServiceParts& parts) {
  if (parts.metrics) return parts.metrics;
  return [&source = parts.source, &files = parts.files, version = parts.version] {
    const std::vector<broker::DirectoryTotals> directories = directory_totals_of(source);
    const auto table = source.topics();
    const std::vector<broker::TopicTotals> topics(table->topics.begin(), table->topics.end());
    return node::directory_metrics_text(directories, topics, files, version);
  };
}

decoding::SchemaFeed schema_feed_of(const ServiceParts& parts) {
  if (parts.schemas.feed) return parts.schemas.feed;
  return topic_schemas_feed(parts.source, parts.clock, parts.schemas.settings.schemas_topic);
}

// "limit: must be 1 to 500" is about limit.
std::optional<std::string> field_of(std::string_view error) {
  const std::size_t colon = error.find(": ");
  if (colon == std::string_view::npos || colon == 0 || colon > 40) return {};
  const std::string_view name = error.substr(0, colon);
  const bool is_name = std::ranges::all_of(name, [](char c) { return (c >= 'a' && c <= 'z') || c == '_'; });
  return is_name ? std::optional<std::string>(name) : std::nullopt;
}

// The path of a target as it came, where it surely leads nowhere else: "//elsewhere" would.
std::string place_of_this_site(std::string_view target) {
  const std::string_view path = target.substr(0, target.find('?'));
  const bool is_plain = std::ranges::all_of(path, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || std::string_view("/-._~%").find(c) != std::string_view::npos;
  });
  return is_plain && path.starts_with('/') && !path.starts_with("//") ? std::string(path) : "/";
}

std::string query_escaped(std::string_view text) {
  std::string escaped;
  for (const char c : text) {
    const bool is_plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                          std::string_view("-._~").contains(c);
    escaped += is_plain ? std::string(1, c) : fmt::format("%{:02X}", static_cast<unsigned char>(c));
  }
  return escaped;
}

// Returns "?a=1&b=2", or an empty string if there are no other parameters.
std::string query_without_token(const net::Target& target) {
  std::string query;
  for (const auto& [name, value] : target.query) {
    if (name == "token") continue;
    query += fmt::format("{}{}={}", query.empty() ? '?' : '&', query_escaped(name), query_escaped(value));
  }
  return query;
}

constexpr std::string_view kNoPage =
    "This build of Cordwood has no web page (CORDWOOD_PAGE=OFF). The JSON API is available:\n\n"
    "  /api/v1/about    /api/v1/topics    /api/v1/groups    /api/v1/events    /api/v1/demos\n"
    "  /api/v1/transactions               /api/v1/open-transactions           /api/v1/cluster\n"
    "  /metrics         /ready            /live\n\n"
    "/api/v1/openapi.json describes them.\n";

// The build embeds the description among the page's files, under this path.
constexpr std::string_view kOpenApiPath = "/api/v1/openapi.json";

HttpAnswer asset_answer(const PageAsset& asset) {
  HttpAnswer answer;
  answer.content_type = content_type_of(asset.path);
  answer.body = std::string(asset.gzipped());
  answer.gzipped = true;
  answer.etag = fmt::format("\"{:08x}-{}\"", crc32c(as_bytes(asset.gzipped())), asset.size);
  answer.cache_control = "no-cache";
  return answer;
}

HttpAnswer openapi_answer(std::string_view method) {
  if (method != "POST") return asset_answer(*find_page_asset(kOpenApiPath));
  HttpAnswer answer = problem_answer(405, "this endpoint does not accept POST");
  answer.headers.emplace_back("Allow", "GET, HEAD");
  return answer;
}

}  // namespace

int status_of(Errc code) {
  switch (code) {
    case Errc::invalid: return 400;
    case Errc::not_found:
    case Errc::out_of_range: return 404;
    case Errc::closed:
    case Errc::locked:
    case Errc::exists:
    case Errc::unsupported: return 409;
    case Errc::limit: return 413;
    // What the disk refuses is no fault of the inspector, which goes on.
    case Errc::io:
    case Errc::no_space:
    case Errc::corrupt: return 409;
  }
  return 500;
}

HttpAnswer problem_answer(int status, const std::string& error) {
  api::Problem problem;
  problem.error = error;
  if (status == 400) problem.field = field_of(error);
  HttpAnswer answer;
  answer.status = status;
  append_json(answer.body, problem);
  return answer;
}

Service::Service(ServiceParts parts, GuardRules rules)
    : MonitoringService(std::move(rules), metrics_of(parts)), parts_(std::move(parts)),
      decoder_(parts_.schemas.settings, {parts_.files, parts_.clock, logger_}, schema_feed_of(parts_), stop_.get_token()),
      handlers_(parts_.source, parts_.actions, parts_.clock, parts_.version, parts_.measurements,
                {parts_.peers, parts_.peers.cluster != nullptr && this->rules().actions}, &decoder_),
      downloads_(parts_.source, parts_.clock, decoder_),
      ticker_(parts_.source, parts_.clock) {}

void Service::cancel_requests() {
  stop_.request_stop();
  parts_.source.stop_store_calls();
}

HttpAnswer Service::error_answer(int status, const std::string& message) const { return problem_answer(status, message); }

HttpAnswer Service::answer_without_token(const HttpRequest& request, std::string_view path,
                                         const node::Refusal& refusal) const {
  if (std::optional<HttpAnswer> page = token_page_answer(request.method, path)) return *std::move(page);
  return error_answer(refusal.status, refusal.why);
}

HttpAnswer Service::answer_other_route(const GuardedRequest& request) {
  if (request.path == kOpenApiPath) return openapi_answer(request.http.method);
  const bool is_api = request.path.starts_with("/api/") || request.path == "/api";
  if (is_api) return answer_api(request.http, request.target);
  if (request.http.method == "POST") {
    HttpAnswer answer = problem_answer(405, "only endpoints under /api/ accept POST");
    answer.headers.emplace_back("Allow", "GET, HEAD");
    return answer;
  }
  if (request.had_token_in_query && !rules().token.empty()) {
    // From now on the browser has it, and the address without it can be shown around.
    HttpAnswer answer = text_answer(303, "");
    answer.headers.emplace_back("Location", place_of_this_site(request.http.target) + query_without_token(request.target));
    answer.headers.emplace_back("Set-Cookie", fmt::format("{}={}; Path=/; HttpOnly; SameSite=Strict{}", node::token_cookie_name(rules().port),
                                                          rules().token, rules().uses_tls ? "; Secure" : ""));
    return answer;
  }
  return answer_page(request.http, request.path);
}

HttpAnswer Service::answer_api(const HttpRequest& request, const api::Target& target) {
  const std::string_view method = request.method == "HEAD" ? std::string_view("GET") : std::string_view(request.method);
  const api::Route route = api::find_route(method, target);
  if (route == api::Route::none) {
    if (!api::path_is_known(target)) return problem_answer(404, "there is no such endpoint");
    HttpAnswer answer = problem_answer(405, fmt::format("this endpoint does not accept {}", method));
    answer.headers.emplace_back("Allow", method == "GET" ? "POST" : "GET, HEAD");
    return answer;
  }
  Result<HttpAnswer> answer = answer_route(route, request, target);
  return answer ? *std::move(answer) : problem_answer(status_of(answer.error().code), answer.error().message());
}

Result<HttpAnswer> Service::answer_route(api::Route route, const HttpRequest& request, const api::Target& target) {
  HttpAnswer answer;
  switch (route) {
    case api::Route::record_key: return downloads_.record_key(TRY(api::read_record_key_query(target)));
    case api::Route::record_value: return downloads_.record_value(TRY(api::read_record_value_query(target)));
    case api::Route::export_search: return downloads_.export_search(TRY(api::read_export_search_query(target)));
    case api::Route::events: {
      const api::EventsQuery query = TRY(api::read_events_query(target));
      auto stream = TRY(Ticker::make_stream(query));
      if (request.method != "HEAD") answer.stream = std::move(stream);
      return answer;
    }
    default:
      answer.body = TRY(api::dispatch(handlers_, route, target, request.body));
      return answer;
  }
}

HttpAnswer Service::answer_page(const HttpRequest&, std::string_view path) {
  if (!has_page()) return path == "/" ? text_answer(200, std::string(kNoPage)) : text_answer(404, std::string(kNoPage));
  const PageAsset* asset = find_page_asset(path);
  // The names of what lies in there change with its content: an old one is gone, and not another place of the page.
  const bool is_named_by_content = path.starts_with("/assets/");
  if (asset == nullptr && is_named_by_content) return text_answer(404, "there is no such file\n");
  // The page's own places: /topics/orders.
  if (asset == nullptr) asset = find_page_asset("/index.html");
  HttpAnswer answer = asset_answer(*asset);
  if (is_named_by_content) answer.cache_control = "public, max-age=31536000, immutable";
  return answer;
}

std::vector<std::string> Service::tick(std::span<const std::shared_ptr<EventStream>> streams) {
  MutexLock lock(ticker_mu_);
  return ticker_.tick(streams);
}

void Service::all_streams_ended() {
  MutexLock lock(ticker_mu_);
  ticker_.forget();
}

}  // namespace cordwood::inspector
