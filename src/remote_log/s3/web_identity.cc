#include "remote_log/s3/web_identity.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/text/log_escape.h"
#include "base/text/text_encoding.h"
#include "remote_log/s3/aws_time.h"
#include "remote_log/s3/s3_faults.h"
#include "remote_log/s3/xml.h"
#include "security/oauth/provider_endpoint.h"

namespace cordwood::remote_log::s3 {
namespace {

constexpr DurationMs kWebIdentityRenewalMargin{300'000};

class WebIdentity {
 public:
  WebIdentity(const WebIdentityNames& names, security::Settings sources, ServiceEndpoint endpoint,
              const security::Environment& environment)
      : names_(names), sources_(std::move(sources)), endpoint_(std::move(endpoint)), environment_(environment) {}

  Result<std::string> read_token() const {
    const std::string path = sources_.text(names_.token_file);
    const Result<std::string> text = security::oauth::read_text_file(environment_.fs, path);
    if (!text) return sources_.error(names_.token_file, escape_for_log(text.error().message()));
    if (trim_blanks(*text).empty()) return sources_.error(names_.token_file, escape_for_log(path) + " is empty");
    return std::string(trim_blanks(*text));
  }

  Result<CredentialLease> exchange(const security::HttpTimeouts& timeouts, const std::stop_token& stop) const {
    const std::string token = TRY(read_token());
    const std::string session = sources_.text(names_.session_name);
    const std::string form = fmt::format(
        "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn={}&RoleSessionName={}&WebIdentityToken={}",
        security::form_encode(sources_.text(names_.role_arn)),
        security::form_encode(session.empty() ? "cordwood" : session), security::form_encode(token));
    const security::HttpRequest request{.method = "POST",
                                        .target = endpoint_.route.url.target,
                                        .headers = {{"Content-Type", "application/x-www-form-urlencoded"}},
                                        .body = as_bytes(form)};
    const auto response = security::HttpPool(endpoint_.route, environment_.clock).send(request, timeouts, stop);
    if (!response) return failed(endpoint_.error_of(response.error()));
    return response->is_success() ? lease_of(*response) : error_of(*response, token);
  }

 private:
  static Error failed(Error cause) {
    cause.what = "cannot exchange the web identity token: " + cause.what;
    return cause;
  }

  std::string origin() const {
    return fmt::format("{} and {}", sources_.describe(names_.role_arn), sources_.describe(names_.token_file));
  }

  // Only the error's code is shown. Its message may repeat the token.
  Error error_of(const security::HttpResponse& response, std::string_view token) const {
    const std::string code = error_document_of(response).code;
    const std::string url = endpoint_.route.url.describe();
    const std::string shown =
        code.empty() || code.contains(token) ? fmt::format("the HTTP status {}", response.status) : code;
    if (is_temporary_status(response.status) || code == "Throttling" || code == "IDPCommunicationError") {
      return failed({Errc::io, fmt::format("{} responded with {}", url, shown)});
    }
    return failed({Errc::invalid, fmt::format("{} responded with {}; check {}", url, shown,
                                              code.empty() ? endpoint_.origin : origin())});
  }

  Result<CredentialLease> lease_of(const security::HttpResponse& response) const {
    const XmlElement document = parse_xml(response.body).value_or(XmlElement());
    const XmlElement& found = document["AssumeRoleWithWebIdentityResult"]["Credentials"];
    const AwsCredentials credentials{found["AccessKeyId"].text, found["SecretAccessKey"].text,
                                     found["SessionToken"].text, origin()};
    const std::optional<TimestampMs> expiry = parse_xml_time(found["Expiration"].text);
    if (!credentials.are_well_formed() || !expiry) {
      return failed({Errc::invalid, fmt::format("{} did not respond with credentials; check {}",
                                                endpoint_.route.url.describe(), endpoint_.origin)});
    }
    // The server's own time makes the lifetime independent of our clock.
    const TimestampMs now = parse_http_date(response.header("Date")).value_or(environment_.clock.now());
    const DurationMs lifetime = std::max(*expiry - now, DurationMs{0});
    return CredentialLease{credentials, lifetime - std::min(kWebIdentityRenewalMargin, DurationMs{lifetime.value / 2}),
                           lifetime};
  }

  const WebIdentityNames names_;
  const security::Settings sources_;
  const ServiceEndpoint endpoint_;
  const security::Environment environment_;
};

}  // namespace

Result<CredentialLoader> open_web_identity(const WebIdentityNames& names, const security::Settings& sources,
                                           const S3Config& config, const security::Environment& environment) {
  if (sources.text(names.role_arn).empty()) {
    return sources.error(names.token_file, fmt::format("{} must be set too", names.role_arn));
  }
  ServiceEndpoint endpoint = TRY(resolve_sts_endpoint(config, sources, environment));
  const auto identity = std::make_shared<const WebIdentity>(names, sources, std::move(endpoint), environment);
  TRY(identity->read_token());
  return CredentialLoader(
      [identity](const auto& timeouts, const auto& stop) { return identity->exchange(timeouts, stop); });
}

}  // namespace cordwood::remote_log::s3
