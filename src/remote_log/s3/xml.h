// Reads the XML of S3 and STS: elements, text and character references. Attributes are skipped, and a DTD is rejected.
//
// Boost.PropertyTree's parser is not used, because it recurses as deeply as the server's document nests.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace cordwood::remote_log::s3 {

struct XmlElement {
  std::string name;  // without a namespace prefix
  std::string text;  // decoded, and not trimmed
  std::vector<XmlElement> children;

  // Returns the first child with this name, or an element without name, text and children.
  const XmlElement& operator[](std::string_view child_name) const;
};

// Returns the root, or nothing if the document is malformed, incomplete or nested too deeply.
std::optional<XmlElement> parse_xml(std::string_view text);

// Returns `text` as the content of an element.
std::string escape_xml(std::string_view text);

}  // namespace cordwood::remote_log::s3
