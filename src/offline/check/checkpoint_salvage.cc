#include "offline/check/checkpoint_salvage.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <string_view>
#include <utility>

namespace cordwood::offline {
namespace {

storage::OffsetsByPartition readable_lines(std::string_view text) {
  storage::OffsetsByPartition found;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    const std::string_view line = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    const std::size_t second = line.rfind(' ');
    const std::size_t first =
        second == std::string_view::npos || second == 0 ? std::string_view::npos : line.rfind(' ', second - 1);
    if (first == std::string_view::npos || first == 0) continue;
    std::int32_t partition = -1;
    std::int64_t offset = -1;
    const auto whole = [](std::string_view digits, auto& number) {
      const auto [stop, error] = std::from_chars(digits.data(), digits.data() + digits.size(), number);
      return error == std::errc() && stop == digits.data() + digits.size();
    };
    if (!whole(line.substr(first + 1, second - first - 1), partition) || !whole(line.substr(second + 1), offset))
      continue;
    if (partition >= 0 && offset >= 0)
      found[{std::string(line.substr(0, first)), PartitionId{partition}}] = Offset{offset};
  }
  return found;
}

}  // namespace

Result<CheckpointState> salvage_checkpoint(io::FileSystem& fs, const io::Path& path) {
  CheckpointState state;
  auto read = storage::read_offset_checkpoint(fs, path);
  if (read) {
    state.offsets = *std::move(read);
    return state;
  }
  if (read.error().code != Errc::corrupt && read.error().code != Errc::limit) return read.error();
  state.mistake = read.error().what;
  const auto text = io::read_file(fs, path);
  if (text) state.offsets = readable_lines(as_text(*text));
  return state;
}

}  // namespace cordwood::offline
