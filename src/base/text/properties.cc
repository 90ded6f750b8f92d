#include "base/text/properties.h"

#include "base/text/property_parser.h"
#include "base/text/text_encoding.h"

namespace cordwood {

Result<std::vector<Property>> read_properties(std::string_view text) {
  const std::string decoded = TRY(decode_text(text));
  auto properties = parse_property_text(decoded, PropertyDialect::edited);
  if (!properties) return Error{Errc::invalid, properties.error().message()};
  return *std::move(properties);
}

Result<std::vector<std::pair<std::string, std::string>>> parse_properties(std::string_view text) {
  std::vector<std::pair<std::string, std::string>> pairs;
  for (Property& property : TRY(read_properties(text))) {
    pairs.emplace_back(std::move(property.key), std::move(property.value));
  }
  return pairs;
}

}  // namespace cordwood
