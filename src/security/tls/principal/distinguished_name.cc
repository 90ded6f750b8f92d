#include "security/tls/principal/distinguished_name.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/text/text_encoding.h"
#include "security/tls/openssl_objects.h"

namespace cordwood::security {
namespace {

std::optional<std::string_view> rfc2253_keyword(const ASN1_OBJECT* attribute) {
  switch (OBJ_obj2nid(attribute)) {
    case NID_commonName:
      return "CN";
    case NID_countryName:
      return "C";
    case NID_localityName:
      return "L";
    case NID_stateOrProvinceName:
      return "ST";
    case NID_organizationName:
      return "O";
    case NID_organizationalUnitName:
      return "OU";
    case NID_streetAddress:
      return "STREET";
    case NID_domainComponent:
      return "DC";
    case NID_userId:
      return "UID";
    default:
      return std::nullopt;
  }
}

bool is_printed_as_text(const ASN1_STRING& value) {
  const int type = ASN1_STRING_type(&value);
  return type == V_ASN1_UTF8STRING || type == V_ASN1_PRINTABLESTRING || type == V_ASN1_IA5STRING ||
         type == V_ASN1_T61STRING || type == V_ASN1_GENERALSTRING || type == V_ASN1_BMPSTRING;
}

std::string escape_name_value(std::string_view text) {
  constexpr std::string_view kBlanks = " \r";
  const std::size_t first = text.find_first_not_of(kBlanks);
  const std::size_t last = text.find_last_not_of(kBlanks);
  std::string escaped;
  for (std::size_t index = 0; index < text.size(); ++index) {
    const char c = text[index];
    if (c == '\0') {
      escaped += "\\00";
      continue;
    }
    if (index < first || index > last || std::string_view(",=+<>#;\"\\").contains(c)) escaped += '\\';
    escaped += c;
  }
  return escaped;
}

std::string hex_name_value(const ASN1_STRING& value) {
  unsigned char* der = nullptr;
  const int size = i2d_ASN1_PRINTABLE(&value, &der);
  std::string text = fmt::format("#{:02x}", fmt::join(std::span(der, static_cast<std::size_t>(std::max(size, 0))), ""));
  OPENSSL_free(der);
  return text;
}

std::string attribute_text(const X509_NAME_ENTRY* entry) {
  const ASN1_OBJECT* const attribute = X509_NAME_ENTRY_get_object(entry);
  const ASN1_STRING& value = *X509_NAME_ENTRY_get_data(entry);
  const std::optional<std::string_view> keyword = rfc2253_keyword(attribute);
  if (!keyword) return fmt::format("{}={}", oid_text(attribute), hex_name_value(value));
  return fmt::format("{}={}", *keyword,
                     is_printed_as_text(value) ? escape_name_value(name_value_text(value)) : hex_name_value(value));
}

}  // namespace

std::string distinguished_name(const X509_NAME& name) {
  std::vector<std::string> components;
  int previous_set = -1;
  for (int index = 0; index < X509_NAME_entry_count(&name); ++index) {
    const X509_NAME_ENTRY* const entry = X509_NAME_get_entry(&name, index);
    if (X509_NAME_ENTRY_set(entry) == previous_set && !components.empty()) {
      components.back() += '+' + attribute_text(entry);
    } else {
      components.push_back(attribute_text(entry));
    }
    previous_set = X509_NAME_ENTRY_set(entry);
  }
  std::ranges::reverse(components);
  return fmt::format("{}", fmt::join(components, ","));
}

std::string name_value_text(const ASN1_STRING& value) {
  unsigned char* utf8 = nullptr;
  const int size = ASN1_STRING_to_UTF8(&utf8, &value);
  std::string text;
  if (size >= 0) {
    text.assign(utf8, utf8 + size);
  } else {
    // Latin-1 keeps different values different.
    for (const std::byte byte : asn1_bytes(&value)) append_code_point(text, static_cast<std::uint32_t>(byte));
    ERR_clear_error();
  }
  OPENSSL_free(utf8);
  return text;
}

}  // namespace cordwood::security
