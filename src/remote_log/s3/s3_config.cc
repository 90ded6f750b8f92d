#include "remote_log/s3/s3_config.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <initializer_list>
#include <string_view>
#include <utility>

#include "base/log.h"
#include "base/text/strings.h"
#include "remote_log/s3/aws_sources.h"
#include "remote_log/s3/s3_keys.h"
#include "security/http/proxy_selector.h"
#include "security/java_options.h"

namespace cordwood::remote_log::s3 {
namespace {

using security::Settings;
using security::Url;

constexpr std::string_view kAwsDomain = "amazonaws.com";

bool is_aws_name(std::string_view text, std::string_view punctuation) {
  const auto is_allowed = [&](char c) {
    return (c >= '0' && c <= '9') || (ascii_lower(c) >= 'a' && ascii_lower(c) <= 'z') || punctuation.contains(c);
  };
  return !text.empty() && text.size() <= 255 && std::ranges::all_of(text, is_allowed);
}

Result<bool> first_given_flag(const Settings& sources, std::initializer_list<std::string_view> keys) {
  const auto key = first_given(sources, keys);
  return key ? sources.flag(*key, false) : false;
}

Result<std::optional<std::int64_t>> first_given_number(const Settings& sources,
                                                       std::initializer_list<std::string_view> keys, std::int64_t min,
                                                       std::int64_t max) {
  const auto key = first_given(sources, keys);
  if (!key) return std::optional<std::int64_t>();
  const std::int64_t value = TRY(sources.number(*key, 0));
  if (value < min) return sources.error(*key, fmt::format("the value must be at least {}", min));
  if (value > max) return sources.error(*key, fmt::format("the value must be at most {}", max));
  return std::optional(value);
}

Result<Configured> resolve_region(const Settings& sources) {
  const auto key = first_given(sources, {kRegionKey, "AWS_REGION", "AWS_DEFAULT_REGION", "region"});
  if (!key) return Configured{"us-east-1", fmt::format("{} or AWS_REGION", kRegionKey)};
  if (!is_aws_name(sources.text(*key), "-_"))
    return sources.error(*key, "the value must be a region such as eu-west-1");
  return Configured{sources.text(*key), sources.describe(*key)};
}

std::string_view domain_of_region(std::string_view region) {
  static constexpr std::array<std::pair<std::string_view, std::string_view>, 6> kOtherPartitions{{
      {"cn-", "amazonaws.com.cn"},
      {"eusc-", "amazonaws.eu"},
      {"us-iso-", "c2s.ic.gov"},
      {"us-isob-", "sc2s.sgov.gov"},
      {"eu-isoe-", "cloud.adc-e.uk"},
      {"us-isof-", "csp.hci.ic.gov"},
  }};
  for (const auto& [prefix, domain] : kOtherPartitions) {
    if (region.starts_with(prefix)) return domain;
  }
  return kAwsDomain;
}

// `service` is "s3" or "sts".
Result<Url> aws_url_of(std::string_view service, std::string_view region, const Settings& sources) {
  const bool is_fips = TRY(first_given_flag(sources, {"AWS_USE_FIPS_ENDPOINT", "use_fips_endpoint"}));
  const bool has_ipv6 = TRY(first_given_flag(sources, {"AWS_USE_DUALSTACK_ENDPOINT", "use_dualstack_endpoint"}));
  std::string name(service);
  std::string_view domain = domain_of_region(region);
  // GovCloud's ordinary STS endpoints are its FIPS endpoints.
  if (is_fips && (service == "s3" || has_ipv6 || !region.starts_with("us-gov-"))) name += "-fips";
  if (has_ipv6 && service == "s3") name += ".dualstack";
  if (has_ipv6 && service == "sts" && domain == kAwsDomain) domain = "api.aws";
  return Url{Url::Scheme::https, fmt::format("{}.{}.{}", name, region, domain), 443, "/"};
}

// Returns the variable or the profile's key that gives the endpoint of `service`.
Result<std::optional<std::string>> find_endpoint_key(std::string_view service, const Settings& sources) {
  const bool is_ignored =
      TRY(first_given_flag(sources, {"AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "ignore_configured_endpoint_urls"}));
  const std::string variable = "AWS_ENDPOINT_URL_" + to_ascii_upper(service);
  const std::string nested = fmt::format("{}.endpoint_url", service);
  const auto key = first_given(sources, {variable, "AWS_ENDPOINT_URL", nested, "endpoint_url"});
  return key && !is_ignored ? std::optional<std::string>(*key) : std::nullopt;
}

Result<Url> parse_endpoint(const Settings& sources, std::string_view key) {
  const std::string text = sources.text(key);
  if (!to_ascii_lower(text).starts_with("https://") && !to_ascii_lower(text).starts_with("http://")) {
    return sources.error(key, "the URL must start with https:// or http://");
  }
  if (text.find_first_of("?@") != std::string::npos) {
    return sources.error(key, "the URL must contain neither credentials nor a query");
  }
  Result<Url> url = Url::parse(text);
  if (!url) return sources.error(key, url.error().what);
  url->host = to_ascii_lower(url->host);
  if (!url->target.ends_with('/')) url->target += '/';
  return url;
}

Result<ServiceEndpoint> make_service_endpoint(Url url, std::string origin, const Settings& sources,
                                              const security::Environment& environment) {
  Settings options = sources.starting_with(security::kJavaOptionPrefix);
  ServiceEndpoint endpoint{{.url = std::move(url)}, std::move(origin)};
  endpoint.route.proxy = TRY(security::select_proxy(options, endpoint.route.url));
  if (endpoint.route.url.scheme != Url::Scheme::https) return endpoint;
  if (const auto bundle = first_given(sources, {"AWS_CA_BUNDLE", "ca_bundle"})) {
    options.set("ssl.truststore.location", sources.text(*bundle), "from " + sources.describe(*bundle));
    options.set("ssl.truststore.type", "PEM");
  }
  endpoint.route.tls = TRY(security::TlsContext::for_client(options, environment));
  return endpoint;
}

// A dot in the bucket's name would not match the wildcard of the server's certificate.
bool fits_into_host(std::string_view bucket, const Url& url) {
  const bool is_address = url.host.contains(':') || url.host.find_first_not_of("0123456789.") == std::string::npos;
  return !is_address && bucket.size() >= 3 && bucket.size() <= 63 && bucket == to_ascii_lower(bucket) &&
         is_aws_name(bucket, url.scheme == Url::Scheme::https ? "-" : "-.");
}

// Without a setting, an endpoint in Aiven's key gets the default of the Java SDK that the plugin uses. One in a
// variable or a profile gets the default of AWS's command line.
Result<bool> prefers_virtual_host(const Settings& sources, const std::optional<std::string>& endpoint_key,
                                  const Url& url) {
  if (first_given(sources, {kPathStyleKey})) return !TRY(sources.flag(kPathStyleKey, false));
  const std::string style = sources.text("s3.addressing_style");
  if (style == "path" || style == "virtual") return style == "virtual";
  return !endpoint_key || (*endpoint_key == kEndpointKey && url.host.contains('.'));
}

Result<void> resolve_s3_endpoint(S3Config& config, const Settings& sources, const security::Environment& environment) {
  std::optional<std::string> key(kEndpointKey);
  if (!first_given(sources, {kEndpointKey})) key = TRY(find_endpoint_key("s3", sources));
  Url url = TRY(key ? parse_endpoint(sources, *key) : aws_url_of("s3", config.region.value, sources));
  std::string origin = key ? sources.describe(*key) : fmt::format("{}, or set {}", config.region.origin, kEndpointKey);

  const std::string& bucket = config.bucket.value;
  const bool is_virtual_hosted = TRY(prefers_virtual_host(sources, key, url)) && fits_into_host(bucket, url);
  if (is_virtual_hosted) {
    url.host = fmt::format("{}.{}", bucket, url.host);
    if (key) origin += fmt::format(", or set {}=true", kPathStyleKey);
  } else {
    url.target += bucket + '/';
  }
  config.endpoint = TRY(make_service_endpoint(std::move(url), std::move(origin), sources, environment));
  if (!TRY(sources.flag(kCertificateCheckKey, true)) && config.endpoint.route.tls) {
    config.endpoint.route.certificate_check = net::CertificateCheck::skip;
    environment.logger.warn(
        "{} is false, so anyone on the network can pose as the S3 server; use AWS_CA_BUNDLE instead",
        sources.describe(kCertificateCheckKey));
  }
  return {};
}

Result<std::string> resolve_storage_class(const Settings& sources, Logger& logger) {
  static constexpr std::array<std::string_view, 13> kClasses{
      "STANDARD", "REDUCED_REDUNDANCY", "STANDARD_IA", "ONEZONE_IA", "INTELLIGENT_TIERING", "GLACIER_IR",
      "GLACIER",  "DEEP_ARCHIVE",       "OUTPOSTS",    "SNOW",       "EXPRESS_ONEZONE",     "FSX_OPENZFS",
      "FSX_ONTAP"};
  std::string name = sources.text(kStorageClassKey);
  if (!name.empty() && std::ranges::find(kClasses, name) == kClasses.end()) {
    return sources.error(kStorageClassKey, fmt::format("the value must be one of {}", fmt::join(kClasses, ", ")));
  }
  if (name == "GLACIER" || name == "DEEP_ARCHIVE") {
    logger.warn("{} is {}, so consumers cannot read an uploaded segment until its objects are restored",
                sources.describe(kStorageClassKey), name);
  }
  return name;
}

Result<void> resolve_s3_limits(S3Config& config, const Settings& sources) {
  const auto part_size = TRY(first_given_number(sources, {kPartSizeKey}, kMinPartSize.value, INT32_MAX));
  const auto call_ms = TRY(first_given_number(sources, {kCallTimeoutKey}, 1, INT64_MAX));
  const auto attempt_ms = TRY(first_given_number(sources, {kAttemptTimeoutKey}, 1, INT64_MAX));
  const auto attempts = TRY(first_given_number(sources, {"AWS_MAX_ATTEMPTS", "max_attempts"}, 1, INT32_MAX));
  if (part_size) config.part_size = {*part_size};
  if (call_ms) config.call_timeout = DurationMs{*call_ms};
  if (attempt_ms) config.attempt_timeout = DurationMs{*attempt_ms};
  if (attempts) config.max_attempts = static_cast<int>(*attempts);
  return {};
}

}  // namespace

Error ServiceEndpoint::error_of(const security::HttpFailure& failure) const {
  using Stage = security::HttpFailure::Stage;
  const Errc cause = failure.error.code;
  if (cause == Errc::closed) return failure.error;
  std::string what = fmt::format("{}: {}", route.url.describe(), failure.message());
  if (failure.stage == Stage::tls)
    what += "; name a private certificate authority in AWS_CA_BUNDLE, or check " + origin;
  if (failure.stage == Stage::connect) what += "; check " + origin;
  return {failure.stage == Stage::tls || cause == Errc::invalid ? Errc::invalid : Errc::io, what};
}

Result<S3Config> resolve_s3_config(const S3Settings& settings, const Settings& sources,
                                   const security::Environment& environment) {
  if (!is_aws_name(settings.bucket, "-._") || settings.bucket.starts_with('.')) {
    return Error{Errc::invalid,
                 settings.bucket_origin + ": the name of a bucket must consist of letters, digits, hyphens and dots"};
  }
  S3Config config{.bucket = {settings.bucket, settings.bucket_origin}};
  config.region = TRY(resolve_region(sources));
  config.storage_class = TRY(resolve_storage_class(sources, environment.logger));
  TRY(resolve_s3_limits(config, sources));
  TRY(resolve_s3_endpoint(config, sources, environment));
  return config;
}

Result<ServiceEndpoint> resolve_sts_endpoint(const S3Config& config, const Settings& sources,
                                             const security::Environment& environment) {
  if (const std::optional<std::string> key = TRY(find_endpoint_key("sts", sources))) {
    Url url = TRY(parse_endpoint(sources, *key));
    return make_service_endpoint(std::move(url), sources.describe(*key), sources, environment);
  }
  // The token is a secret, and must not go to AWS if it is meant for another provider.
  const std::string& region = config.region.value;
  if (!config.endpoint.route.url.host.ends_with(fmt::format(".{}", domain_of_region(region)))) {
    return Error{Errc::invalid, "the S3 endpoint is not AWS's, so a web identity needs AWS_ENDPOINT_URL_STS"};
  }
  Url url = TRY(aws_url_of("sts", region, sources));
  return make_service_endpoint(std::move(url), config.region.origin + ", or set AWS_ENDPOINT_URL_STS", sources,
                               environment);
}

}  // namespace cordwood::remote_log::s3
