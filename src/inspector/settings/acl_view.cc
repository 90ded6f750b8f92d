#include "inspector/settings/acl_view.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/text/strings.h"
#include "protocol/acl_types.h"

namespace cordwood::inspector {
namespace {

template <class Enum>
std::string acl_word(std::int8_t code) {
  return std::string(protocol::acl_name(protocol::acl_enum<Enum>(code)));
}

api::Acl acl_row(const broker::metadata::AccessControlEntry& entry) {
  return {.resource_type = acl_word<protocol::AclResourceType>(entry.resource_type),
          .resource_name = entry.resource_name,
          .pattern_type = acl_word<protocol::AclPatternType>(entry.pattern_type),
          .principal = entry.principal,
          .host = entry.host,
          .operation = acl_word<protocol::AclOperation>(entry.operation),
          .permission = acl_word<protocol::AclPermission>(entry.permission_type)};
}

// In the order by which the list is sorted.
auto acl_fields(const api::Acl& acl) {
  return std::tie(acl.resource_type, acl.resource_name, acl.pattern_type, acl.principal, acl.host, acl.operation,
                  acl.permission);
}

}  // namespace

api::AclPage view_acls(const broker::metadata::Image& image, std::string_view search, const Page& page) {
  const std::string wanted = to_ascii_lower(search);
  const auto any_matches = [&](const auto&... fields) { return (to_ascii_lower(fields).contains(wanted) || ...); };
  std::vector<api::Acl> matching;
  for (const auto& [id, entry] : image.acls) {
    api::Acl acl = acl_row(entry);
    if (std::apply(any_matches, acl_fields(acl))) matching.push_back(std::move(acl));
  }
  std::ranges::sort(matching, [](const api::Acl& a, const api::Acl& b) { return acl_fields(a) < acl_fields(b); });

  api::AclPage shown;
  shown.total = static_cast<std::int64_t>(image.acls.size());
  shown.matching = static_cast<std::int64_t>(matching.size());
  for (std::size_t i = page.from; i < page.end(matching.size()); ++i) shown.rows.push_back(std::move(matching[i]));
  shown.next = page.next(matching.size());
  return shown;
}

}  // namespace cordwood::inspector
