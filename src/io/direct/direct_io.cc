#include "io/direct/direct_io.h"

#include <cerrno>
#include <cstdint>
#include <cstring>
#include <iterator>

namespace cordwood::io {
namespace {

constexpr std::size_t kMinDirectBytes = 64 * KiB;

std::size_t misalignment(const std::byte* address) {
  return reinterpret_cast<std::uintptr_t>(address) % kDirectAlignment;
}

std::size_t misalignment(FilePosition position) {
  return static_cast<std::size_t>(position.value) % kDirectAlignment;
}

// Returns how many bytes at the start of `into` it has filled.
Result<std::size_t> read_whole_blocks(File& file, FilePosition position, MutableBytesView into) {
  const std::size_t skipped = misalignment(position);
  MutableBytesView blocks = into.subspan((kDirectAlignment - misalignment(into.data())) % kDirectAlignment);
  blocks = blocks.first(blocks.size() - blocks.size() % kDirectAlignment);
  const Result<std::size_t> read = file.read_at(position - ByteCount{static_cast<std::int64_t>(skipped)}, blocks);
  file.set_direct_io(false);
  // EINVAL means that the device needs a larger alignment.
  if (!read) return read.error().sys_errno == EINVAL ? Result<std::size_t>(0) : read;
  if (*read <= skipped) return 0;
  if (blocks.data() + skipped != into.data()) std::memmove(into.data(), blocks.data() + skipped, *read - skipped);
  return *read - skipped;
}

}  // namespace

Result<void> write_direct(File& file, FilePosition position, BytesView bytes) {
  const bool is_aligned = misalignment(position) == 0 && misalignment(bytes.data()) == 0;
  if (is_aligned && bytes.size() >= kMinDirectBytes && file.set_direct_io(true)) {
    const BytesView blocks = bytes.first(bytes.size() - bytes.size() % kDirectAlignment);
    Result<void> written = file.write_at(position, blocks);
    file.set_direct_io(false);
    if (!written && written.error().sys_errno != EINVAL) return written;
    if (written) {
      position += ByteCount{std::ssize(blocks)};
      bytes = bytes.subspan(blocks.size());
    }
  }
  return bytes.empty() ? Result<void>() : file.write_at(position, bytes);
}

Result<std::size_t> read_direct(File& file, FilePosition position, MutableBytesView into) {
  std::size_t done = 0;
  if (into.size() >= kMinDirectBytes && !file.is_cached(position, {std::ssize(into)}) && file.set_direct_io(true)) {
    done = TRY(read_whole_blocks(file, position, into));
  }
  if (done == into.size()) return done;
  return done + TRY(file.read_at(position + ByteCount{static_cast<std::int64_t>(done)}, into.subspan(done)));
}

}  // namespace cordwood::io
