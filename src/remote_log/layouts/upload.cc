#include "remote_log/layouts/upload.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <memory>

#include "io/direct/direct_io.h"
#include "record/batch.h"
#include "record/legacy.h"
#include "remote_log/layouts/log_checker.h"

namespace cordwood::remote_log {
namespace {

template <class T>
Result<T> blame_store(Result<T> result) {
  if (result) return result;
  const Errc code = result.error().code;
  return Error{code == Errc::corrupt || code == Errc::no_space ? Errc::io : code, result.error().message()};
}

Result<void> read_local_log(const FileRange& log, ByteCount offset, MutableBytesView into) {
  const std::shared_ptr<const ByteSource> source = TRY(open_source(log, ReadMode::may_wait));
  const FilePosition position = log.position + offset;
  const auto* const file = dynamic_cast<const io::File*>(source.get());
  const bool is_cold = file != nullptr && !file->is_cached(position, {std::ssize(into)});
  const std::size_t count = TRY(is_cold ? file->read_without_caching(position, into) : source->read_at(position, into));
  if (count < into.size()) return Error{Errc::out_of_range, "the segment was truncated during its upload"};
  return {};
}

}  // namespace

Result<ByteCount> upload_log(UploadGate& gate, const std::string& key, const storage::ClosedSegment& source,
                             const LogEncoding& encoding, const std::stop_token& stop) {
  const FileRange& log = source.log;
  const ByteCount piece_size = std::min(encoding.piece_size, log.size);
  const std::unique_ptr<ObjectWriter> writer =
      TRY(blame_store(gate.create(key, log.size, piece_size + encoding.memory, stop)));
  // A directory store can write an aligned buffer without copying it.
  auto space = static_cast<std::size_t>(piece_size.value) + io::kDirectAlignment;
  const auto memory = std::make_unique_for_overwrite<std::byte[]>(space);
  void* buffer = memory.get();
  std::align(io::kDirectAlignment, static_cast<std::size_t>(piece_size.value), buffer, space);

  LogChecker checker(source.base_offset, source.next_offset, log.size);
  ByteCount stored{0};
  for (ByteCount done{0}; done < log.size; done += piece_size) {
    if (stop.stop_requested()) return Error{Errc::closed, "the upload was cancelled"};
    const MutableBytesView piece(static_cast<std::byte*>(buffer),
                                 static_cast<std::size_t>(std::min(piece_size, log.size - done).value));
    TRY(read_local_log(log, done, piece));
    TRY(checker.check(piece));
    BytesView encoded = piece;
    if (encoding.encode) encoded = TRY(encoding.encode(piece));
    TRY(blame_store(writer->write(encoded)));
    stored += ByteCount{std::ssize(encoded)};
  }
  TRY(blame_store(writer->commit()));
  return stored;
}

Result<void> upload_object(UploadGate& gate, const std::string& key, BytesView bytes, const std::stop_token& stop) {
  const std::unique_ptr<ObjectWriter> writer = TRY(blame_store(gate.create(key, {std::ssize(bytes)}, {0}, stop)));
  TRY(blame_store(writer->write(bytes)));
  return blame_store(writer->commit());
}

Result<bool> starts_with_compressed_batch(const FileRange& log) {
  std::array<std::byte, record::kLastOffsetDelta> start{};
  if (log.size.value < std::ssize(start)) return false;
  TRY(read_local_log(log, {0}, start));
  const bool is_batch = load_be<std::int8_t>(start, record::kMagic) >= 2;
  return (load_be<std::uint8_t>(start, is_batch ? record::kAttributes + 1 : record::kLegacyAttributes) & 7) != 0;
}

}  // namespace cordwood::remote_log
