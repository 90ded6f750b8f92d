#include "node/monitoring/proc_file.h"

#include <cstdint>
#include <iterator>

#include "base/bytes.h"
#include "base/text/strings.h"

namespace cordwood::node {

std::optional<std::string> read_proc_file(io::FileSystem& files, const io::Path& path) {
  const auto file = files.open(path, io::OpenMode::read);
  if (!file) return std::nullopt;
  std::string text;
  ByteVector piece(16 * KiB);
  while (true) {
    const auto count = (*file)->read_at(FilePosition{std::ssize(text)}, piece);
    if (!count) return std::nullopt;
    text += as_text(BytesView(piece).first(*count));
    if (*count < piece.size()) return text;
  }
}

std::vector<std::string_view> proc_fields(std::string_view line) {
  std::vector<std::string_view> fields = split_at(line, ' ');
  std::erase(fields, std::string_view());
  return fields;
}

}  // namespace cordwood::node
