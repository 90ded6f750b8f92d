// count_batches SEGMENT...
//
// Verifies the checksums of the batches that a broker has stored, and prints their totals as one line of JSON. Control
// batches do not count.
#include <fmt/format.h>

#include <cstdint>
#include <span>

#include "io/file_system.h"
#include "record/batch.h"

namespace cordwood::bench {
namespace {

Result<void> count_batches(std::span<char* const> segments) {
  io::PosixFileSystem fs;
  std::int64_t batches = 0;
  std::int64_t records = 0;
  std::size_t bytes = 0;
  for (const char* segment : segments) {
    const ByteVector content = TRY(io::read_file(fs, segment, {2 * GiB}));
    for (BytesView rest = content; !rest.empty();) {
      const record::BatchView batch = TRY(record::BatchView::parse(rest));
      if (!batch.crc_is_valid()) return Error{Errc::corrupt, fmt::format("{} has a corrupt batch", segment)};
      rest = rest.subspan(batch.bytes().size());
      if (batch.header().is_control()) continue;
      ++batches;
      records += batch.record_count();
      bytes += batch.bytes().size();
    }
  }
  fmt::print("{{\"batches\": {}, \"records\": {}, \"bytes\": {}}}\n", batches, records, bytes);
  return {};
}

}  // namespace
}  // namespace cordwood::bench

int main(int argc, char** argv) {
  const auto counted = cordwood::bench::count_batches({argv + 1, argv + argc});
  if (!counted) fmt::print(stderr, "count_batches: {}\n", counted.error().message());
  return counted ? 0 : 1;
}
