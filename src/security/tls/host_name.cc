#include "security/tls/host_name.h"

#include <arpa/inet.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <vector>

#include "base/text/strings.h"
#include "security/tls/certificate_info.h"
#include "security/tls/principal/distinguished_name.h"

namespace cordwood::security {
namespace {

// Returns the address in the form that CertificateInfo uses, or nothing if `host` is a name.
std::optional<std::string> canonical_ip_address(std::string_view host) {
  const int family = host.contains(':') ? AF_INET6 : AF_INET;
  if (family == AF_INET6) host = trim_characters(host.substr(0, host.find('%')), "[]");
  in6_addr address{};
  if (inet_pton(family, std::string(host).c_str(), &address) != 1) return std::nullopt;
  std::array<char, INET6_ADDRSTRLEN> text{};
  return inet_ntop(family, &address, text.data(), text.size());
}

std::string canonical_host_name(std::string_view name) {
  if (name.ends_with('.')) name.remove_suffix(1);
  return to_ascii_lower(name);
}

bool label_matches(std::string_view label, std::string_view pattern) {
  const std::vector<std::string_view> pieces = split_at(pattern, '*');
  if (pieces.size() == 1) return label == pattern;
  if (!label.starts_with(pieces.front())) return false;
  label.remove_prefix(pieces.front().size());
  for (std::size_t index = 1; index + 1 < pieces.size(); ++index) {
    const std::size_t found = label.find(pieces[index]);
    if (found == std::string_view::npos) return false;
    label.remove_prefix(found + pieces[index].size());
  }
  return label.ends_with(pieces.back());
}

bool host_name_matches(std::string_view host, std::string_view certified) {
  const std::string name = canonical_host_name(host);
  const std::string pattern = canonical_host_name(certified);
  const std::size_t name_dot = name.find('.');
  const std::size_t pattern_dot = pattern.find('.');
  if (name.empty() || name_dot == 0) return false;
  if (name_dot == std::string::npos || pattern_dot == std::string::npos) return name == pattern;
  return name.substr(name_dot) == pattern.substr(pattern_dot) &&
         label_matches(name.substr(0, name_dot), pattern.substr(0, pattern_dot));
}

}  // namespace

bool certificate_names_host(const X509& certificate, std::string_view host) {
  const std::vector<std::string> names = CertificateInfo::of(certificate).alternative_names;
  if (const auto address = canonical_ip_address(host)) return std::ranges::count(names, "IP:" + *address) > 0;

  constexpr std::string_view kDnsPrefix = "DNS:";
  bool has_dns_name = false;
  for (const std::string_view name : names) {
    if (!name.starts_with(kDnsPrefix)) continue;
    if (host_name_matches(host, name.substr(kDnsPrefix.size()))) return true;
    has_dns_name = true;
  }
  if (has_dns_name) return false;

  const X509_NAME* const subject = X509_get_subject_name(&certificate);
  for (int index = X509_NAME_entry_count(subject) - 1; index >= 0; --index) {
    const X509_NAME_ENTRY* const entry = X509_NAME_get_entry(subject, index);
    if (OBJ_obj2nid(X509_NAME_ENTRY_get_object(entry)) != NID_commonName) continue;
    return host_name_matches(host, name_value_text(*X509_NAME_ENTRY_get_data(entry)));
  }
  return false;
}

std::optional<std::string> server_name_indication(std::string_view host) {
  constexpr std::size_t kMaxNameSize = 253;
  constexpr std::size_t kMaxLabelSize = 63;
  const std::string name = canonical_host_name(host);
  const auto is_valid_label = [&](std::string_view label) {
    return !label.empty() && label.size() <= kMaxLabelSize && !label.starts_with('-') && !label.ends_with('-') &&
           label.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string_view::npos;
  };
  if (canonical_ip_address(host) || name.size() > kMaxNameSize) return std::nullopt;
  return std::ranges::all_of(split_at(name, '.'), is_valid_label) ? std::optional(name) : std::nullopt;
}

}  // namespace cordwood::security
