#include "remote_log/s3/s3_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/text/log_escape.h"
#include "base/threads/stoppable_wait.h"
#include "remote_log/s3/aws_time.h"

namespace cordwood::remote_log::s3 {
namespace {

constexpr DurationMs kS3ConnectTimeout{10'000};
constexpr DurationMs kS3StallTimeout{30'000};
constexpr DurationMs kS3BaseTimeout{60'000};
constexpr std::int64_t kS3SlowestBytesPerSecond = 32 * KiB;

DurationMs s3_pause_after(int attempts, Remedy remedy, Random& random) {
  constexpr std::uint64_t kMaxBoundMs = 20'000;
  const std::uint64_t first_bound_ms = remedy == Remedy::slow_down ? 1000 : 100;
  const std::uint64_t bound_ms = std::min(first_bound_ms << std::min(attempts - 1, 10), kMaxBoundMs);
  return {static_cast<std::int64_t>(random.below(bound_ms))};
}

S3Fault fault_of_error(Error error) {
  const Remedy remedy = error.code == Errc::io ? Remedy::retry : Remedy::none;
  return {std::move(error), remedy};
}

}  // namespace

S3Client::S3Client(S3Config config, CredentialLoader credentials, const StoreEnvironment& environment)
    : config_(std::move(config)),
      environment_(environment),
      credentials_(std::move(credentials), *environment.clock, *environment.logger),
      connections_(config_.endpoint.route, *environment.clock) {}

Result<security::HttpResponse> S3Client::send(const S3Call& call, const std::stop_token& stop) {
  security::HttpRequest request = call.request;
  request.target = config_.endpoint.route.url.target + encode_target(call.key, call.query);
  for (security::HttpHeader& header : digest_headers(request.body)) request.headers.push_back(std::move(header));

  const Clock& clock = *environment_.clock;
  const MonotonicNs deadline = clock.monotonic() + to_ns(timeout_of(call));
  const auto time_left = [&] { return DurationMs{(deadline - clock.monotonic()).value / 1'000'000}; };
  for (int attempts = 1;; ++attempts) {
    auto response = attempt(call, request, std::max(time_left(), DurationMs{1}), stop);
    if (response) return *std::move(response);
    S3Fault& fault = response.error();
    if (fault.remedy == Remedy::none) return error_of(call, fault.error);
    const DurationMs pause = s3_pause_after(attempts, fault.remedy, *environment_.random);
    if (attempts >= config_.max_attempts || pause >= time_left()) return error_of(call, fault.error);
    wait_unless_stopped(pause, stop);
  }
}

Result<XmlElement> S3Client::send_for_document(S3Call call, std::string_view root, const std::stop_token& stop) {
  std::optional<XmlElement> document;
  call.check = [&](const security::HttpResponse& response,
                   const AwsCredentials& credentials) -> std::optional<S3Fault> {
    document = parse_xml(response.body);
    if (!document) return fault_of_error({Errc::io, "the response is not a whole XML document"});
    if (document->name == "Error") return diagnose_response(response, config_, credentials);
    if (document->name != root) return foreign_server_fault(config_, fmt::format("without a {}", root));
    return std::nullopt;
  };
  TRY(send(call, stop));
  return *std::move(document);
}

Error S3Client::error_of(const S3Call& call, Error cause) const {
  cause.what = cause.code == Errc::invalid
                   ? fmt::format("cannot use {}: {}", location(), cause.what)
                   : fmt::format("cannot {} {}/{}: {}", call.action, location(), escape_for_log(call.key), cause.what);
  return cause;
}

DurationMs S3Client::timeout_of(const S3Call& call) const {
  if (call.timeout) return *call.timeout;
  if (config_.call_timeout) return *config_.call_timeout;
  const security::HttpRequest& request = call.request;
  const auto bytes = static_cast<std::int64_t>(request.body.size() + request.into.size());
  return kS3BaseTimeout + DurationMs{bytes / kS3SlowestBytesPerSecond * 1000};
}

Result<security::HttpResponse, S3Fault> S3Client::attempt(const S3Call& call, security::HttpRequest request,
                                                          DurationMs timeout, const std::stop_token& stop) {
  if (stop.stop_requested()) return S3Fault{{Errc::closed, "the request was cancelled"}};
  timeout = std::min(timeout, config_.attempt_timeout.value_or(timeout));
  const security::HttpTimeouts timeouts{std::min(timeout, kS3ConnectTimeout), kS3StallTimeout, timeout};
  const Result<AwsCredentials> credentials = credentials_.current(timeouts, stop);
  if (!credentials) return fault_of_error(credentials.error());

  const std::string host = config_.endpoint.route.url.authority();
  const TimestampMs now = environment_.clock->now() + DurationMs{clock_correction_ms_.load()};
  sign_request(request, {host, config_.region.value, now}, *credentials);
  auto response = connections_.send(request, timeouts, stop);
  if (!response) {
    if (response.error().error.code == Errc::limit) return S3Fault{{call.oversize_code, response.error().message()}};
    return fault_of_error(config_.endpoint.error_of(response.error()));
  }

  std::optional<S3Fault> fault;
  if (!response->is_success()) {
    fault = diagnose_response(*response, config_, *credentials);
  } else if (call.check) {
    fault = call.check(*response, *credentials);
  }
  if (!fault) return *std::move(response);
  if (fault->remedy == Remedy::correct_clock) adopt_server_time(*response);
  if (fault->remedy == Remedy::renew_credentials && !has_new_credentials(*credentials, timeouts, stop)) {
    fault->remedy = Remedy::none;
  }
  return *std::move(fault);
}

bool S3Client::has_new_credentials(const AwsCredentials& rejected, const security::HttpTimeouts& timeouts,
                                   const std::stop_token& stop) {
  credentials_.reject(rejected);
  const Result<AwsCredentials> renewed = credentials_.current(timeouts, stop);
  // If the renewal has failed, the next attempt reports why.
  return !renewed || *renewed != rejected;
}

void S3Client::adopt_server_time(const security::HttpResponse& response) {
  const std::optional<TimestampMs> server_time = parse_http_date(response.header("Date"));
  if (!server_time) return;
  const std::int64_t correction_ms = (*server_time - environment_.clock->now()).value;
  const std::int64_t previous_ms = clock_correction_ms_.exchange(correction_ms);
  constexpr std::int64_t kMinNotableMs = 60'000;
  if (std::abs(correction_ms) < kMinNotableMs || std::abs(correction_ms - previous_ms) < kMinNotableMs) return;
  environment_.logger->warn("this machine's clock is {} s {} that of {}; requests are signed with the server's time",
                            std::abs(correction_ms) / 1000, correction_ms > 0 ? "behind" : "ahead of", location());
}

}  // namespace cordwood::remote_log::s3
