#include "remote_log/settings/store_url.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/text/strings.h"
#include "base/text/text_encoding.h"

namespace cordwood::remote_log {
namespace {

Error invalid_store_url(std::string why) {
  return {Errc::invalid, std::move(why)};
}

Result<std::string> decode_store_path(std::string_view text) {
  std::string path;
  for (std::size_t at = 0; at < text.size(); ++at) {
    auto byte = static_cast<unsigned char>(text[at]);
    if (byte == '%') {
      const std::string_view digits = text.substr(at + 1, 2);
      if (std::from_chars(digits.data(), digits.data() + digits.size(), byte, 16).ptr - digits.data() != 2) {
        return invalid_store_url("two hexadecimal digits must follow each %. Write a percent sign as %25");
      }
      at += 2;
    }
    if (byte < 0x20 || byte == 0x7f) return invalid_store_url("the path contains a control character");
    path += static_cast<char>(byte);
  }
  return path;
}

Result<StoreUrl> parse_directory_url(std::string_view rest) {
  constexpr std::string_view kLocalHost = "//localhost";
  if (rest.starts_with("//localhost/")) {
    rest.remove_prefix(kLocalHost.size());
  } else if (rest.starts_with("//")) {
    rest.remove_prefix(2);
  }
  if (!rest.starts_with('/')) {
    return invalid_store_url("the directory must be an absolute path after three slashes, as in file:///mnt/archive");
  }
  const std::string path = TRY(decode_store_path(rest));
  return StoreUrl{.scheme = StoreUrl::Scheme::file, .path = without_final_slashes(path)};
}

Result<StoreUrl> parse_bucket_url(std::string_view rest) {
  const std::string_view bucket = rest.starts_with("//") ? rest.substr(2, rest.find('/', 2) - 2) : "";
  if (bucket.empty()) return invalid_store_url("the URL names no bucket. Write s3://BUCKET/PREFIX");
  // A secret key can contain '/', so the '@' after it may come later.
  if (bucket.contains('@') || (bucket.contains(':') && rest.contains('@'))) {
    return invalid_store_url(
        "the URL must not contain credentials. Set the variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  }
  if (bucket.contains(':')) {
    return invalid_store_url(
        "the URL must name a bucket, not a server. Put the server into rsm.config.storage.s3.endpoint.url");
  }
  const std::string path = TRY(decode_store_path(rest.substr(2 + bucket.size())));
  const std::string prefix(trim_characters(path, "/"));
  const auto is_odd = [](std::string_view part) { return part.empty() || part == "." || part == ".."; };
  if (!prefix.empty() && std::ranges::any_of(split_at(prefix, '/'), is_odd)) {
    return invalid_store_url(R"(no part of the prefix may be empty, "." or "..")");
  }
  return StoreUrl{StoreUrl::Scheme::s3, std::string(bucket), prefix.empty() ? "" : prefix + "/"};
}

}  // namespace

Result<StoreUrl> parse_store_url(std::string_view text) {
  text = trim_blanks(text);
  const std::size_t colon = text.find(':');
  if (colon == std::string_view::npos || colon > text.find('/')) {
    return invalid_store_url("the value must be a URL: s3://BUCKET/PREFIX, or file:///DIRECTORY with an absolute path");
  }
  const std::string scheme = to_ascii_lower(text.substr(0, colon));
  if (scheme != "s3" && scheme != "file") {
    std::string why = "the URL must start with s3:// or file://";
    if (scheme.starts_with("http")) why += ". Put the server into rsm.config.storage.s3.endpoint.url";
    return Error{Errc::unsupported, std::move(why)};
  }
  if (text.find_first_of("?#") != std::string_view::npos) {
    return invalid_store_url("the URL cannot have options. In a path, write ? as %3F and # as %23");
  }
  return scheme == "s3" ? parse_bucket_url(text.substr(colon + 1)) : parse_directory_url(text.substr(colon + 1));
}

std::string without_final_slashes(std::string_view path) {
  while (path.size() > 1 && path.ends_with('/')) path.remove_suffix(1);
  return std::string(path);
}

}  // namespace cordwood::remote_log
