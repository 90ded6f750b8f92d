#include "remote_log/s3/xml.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <system_error>
#include <utility>

#include "base/text/text_encoding.h"

namespace cordwood::remote_log::s3 {
namespace {

constexpr std::size_t kMaxXmlDepth = 16;
constexpr std::array<std::pair<std::string_view, char>, 5> kXmlEntities{
    {{"amp", '&'}, {"lt", '<'}, {"gt", '>'}, {"quot", '"'}, {"apos", '\''}}};

// `name` stands between '&' and ';'.
bool append_xml_reference(std::string& out, std::string_view name) {
  if (!name.starts_with('#')) {
    const auto* const entity = std::ranges::find(kXmlEntities, name, [](const auto& known) { return known.first; });
    if (entity != kXmlEntities.end()) out += entity->second;
    return entity != kXmlEntities.end();
  }
  const bool is_hex = name.starts_with("#x");
  name.remove_prefix(is_hex ? 2 : 1);
  std::uint32_t code_point = 0;
  const auto [stop, failure] = std::from_chars(name.begin(), name.end(), code_point, is_hex ? 16 : 10);
  if (failure != std::errc() || stop != name.end() || code_point > 0x10FFFF) return false;
  append_code_point(out, code_point);
  return true;
}

std::string_view xml_name_of(std::string_view tag) {
  const std::string_view name = tag.substr(0, tag.find_first_of(" \t\r\n/"));
  return name.substr(name.find(':') + 1);
}

class XmlReader {
 public:
  explicit XmlReader(std::string_view text) : rest_(text) {}

  std::optional<XmlElement> read() {
    while (open_.front().children.empty()) {
      if (!read_next()) return std::nullopt;
    }
    return std::move(open_.front().children.front());
  }

 private:
  // If the rest starts with `start` and contains `end`, consumes both and returns what is between them.
  std::optional<std::string_view> take(std::string_view start, std::string_view end) {
    const std::size_t at = rest_.starts_with(start) ? rest_.find(end, start.size()) : std::string_view::npos;
    if (at == std::string_view::npos) return std::nullopt;
    const std::string_view content = rest_.substr(start.size(), at - start.size());
    rest_.remove_prefix(at + end.size());
    return content;
  }

  bool read_next() {
    std::string& text = open_.back().text;
    const std::size_t plain = std::min(rest_.find_first_of("<&"), rest_.size());
    text += rest_.substr(0, plain);
    rest_.remove_prefix(plain);

    if (const auto reference = take("&", ";")) return append_xml_reference(text, *reference);
    if (take("<?", "?>") || take("<!--", "-->")) return true;
    if (const auto verbatim = take("<![CDATA[", "]]>")) {
      text += *verbatim;
      return true;
    }
    if (const auto tag = take("</", ">")) return open_.size() > 1 && open_.back().name == xml_name_of(*tag) && close();
    const auto tag = take("<", ">");
    if (!tag || tag->starts_with('!') || tag->starts_with('?') || open_.size() > kMaxXmlDepth) return false;
    open_.push_back({.name = std::string(xml_name_of(*tag))});
    return !tag->ends_with('/') || close();
  }

  bool close() {
    XmlElement element = std::move(open_.back());
    open_.pop_back();
    open_.back().children.push_back(std::move(element));
    return true;
  }

  std::string_view rest_;
  std::vector<XmlElement> open_ = std::vector<XmlElement>(1);  // the first stands for the document
};

}  // namespace

const XmlElement& XmlElement::operator[](std::string_view child_name) const {
  static const XmlElement kAbsent;
  const auto child = std::ranges::find(children, child_name, &XmlElement::name);
  return child == children.end() ? kAbsent : *child;
}

std::optional<XmlElement> parse_xml(std::string_view text) {
  return XmlReader(text).read();
}

std::string escape_xml(std::string_view text) {
  std::string escaped;
  for (const char c : text) {
    const auto* const entity = std::ranges::find(kXmlEntities, c, [](const auto& known) { return known.second; });
    if (entity == kXmlEntities.end()) {
      escaped += c;
    } else {
      escaped.append("&").append(entity->first).append(";");
    }
  }
  return escaped;
}

}  // namespace cordwood::remote_log::s3
