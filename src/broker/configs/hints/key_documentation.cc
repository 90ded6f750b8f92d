#include "broker/configs/hints/key_documentation.h"

#include <algorithm>
#include <utility>

namespace cordwood::broker::configs {

std::optional<std::string_view> documentation_of(std::int8_t resource_type, std::string_view name) {
  const std::span<const KeyDocumentation> table = key_documentation_table();
  const auto key_of = [](const KeyDocumentation& row) { return std::pair(row.resource_type, row.name); };
  const std::pair wanted(resource_type, name);
  const auto row = std::ranges::lower_bound(table, wanted, {}, key_of);
  if (row == table.end() || key_of(*row) != wanted) return std::nullopt;
  return row->text;
}

}  // namespace cordwood::broker::configs
