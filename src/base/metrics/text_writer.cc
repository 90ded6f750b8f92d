#include "base/metrics/text_writer.h"

#include <algorithm>
#include <functional>

#include "base/text/utf8.h"

namespace cordwood::metrics {

std::string escape_label(std::string_view text) {
  return escape_label(text, text.size());
}

std::string escape_label(std::string_view text, std::size_t max_bytes) {
  constexpr std::string_view kReplacement = "\xEF\xBF\xBD";
  std::string escaped;
  bool is_altered = text.size() > max_bytes;
  for (std::string_view rest = text.substr(0, max_bytes); !rest.empty();) {
    const std::string_view character = rest.substr(0, utf8_character_size(rest));
    rest.remove_prefix(std::max<std::size_t>(character.size(), 1));
    if (character == "\n") {
      escaped += "\\n";
    } else if (character.empty() || character == kReplacement || is_control_character(character)) {
      escaped += kReplacement;
      is_altered = true;
    } else {
      if (character == "\"" || character == "\\") escaped += '\\';
      escaped += character;
    }
  }
  if (is_altered) escaped += fmt::format("{}{:016x}", kReplacement, std::hash<std::string_view>()(text));
  return escaped;
}

void TextWriter::family(std::string_view name, std::string_view type, std::string_view help) {
  family_ = name;
  text_ += fmt::format("# HELP {0} {1}\n# TYPE {0} {2}\n", name, help, type);
}

void TextWriter::add_line(std::string_view suffix, std::string_view labels, std::string_view value) {
  text_.append(family_).append(suffix);
  if (!labels.empty()) text_.append("{").append(labels).append("}");
  text_.append(" ").append(value).append("\n");
}

}  // namespace cordwood::metrics
