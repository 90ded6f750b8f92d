#include "broker/metadata/observer/applied_position.h"

#include <cstddef>
#include <memory>

#include "base/bytes.h"
#include "base/crc32c.h"

namespace cordwood::broker::metadata {
namespace {

namespace position_file {
constexpr std::size_t kBaseOffset = 0;
constexpr std::size_t kEpoch = 8;
constexpr std::size_t kBatchCrc = 12;
constexpr std::size_t kNextProducerId = 16;
constexpr std::size_t kChecksum = 24;
constexpr std::size_t kSize = 28;
}  // namespace position_file

}  // namespace

Result<std::optional<AppliedPosition>> read_applied_position(io::FileSystem& fs, const io::Path& log_directory) {
  const Result<ByteVector> read = io::read_file(fs, io::join(log_directory, kAppliedPositionFile));
  if (!read && read.error().code != Errc::not_found && read.error().code != Errc::limit) return read.error();
  const BytesView bytes = read ? BytesView(*read) : BytesView();
  if (bytes.size() < position_file::kSize ||
      load_be<std::uint32_t>(bytes, position_file::kChecksum) != crc32c(bytes.first(position_file::kChecksum))) {
    return std::optional<AppliedPosition>();
  }
  const BatchIdentity batch{.base_offset = Offset{load_be<std::int64_t>(bytes, position_file::kBaseOffset)},
                            .epoch = load_be<std::int32_t>(bytes, position_file::kEpoch),
                            .crc = load_be<std::uint32_t>(bytes, position_file::kBatchCrc)};
  return std::optional(AppliedPosition{batch, load_be<std::int64_t>(bytes, position_file::kNextProducerId)});
}

Result<void> write_applied_position(io::FileSystem& fs, const io::Path& log_directory, const AppliedPosition& position,
                                    io::Fsync fsync) {
  ByteVector bytes(position_file::kSize);
  store_be<std::int64_t>(bytes, position_file::kBaseOffset, position.batch.base_offset.value);
  store_be<std::int32_t>(bytes, position_file::kEpoch, position.batch.epoch);
  store_be<std::uint32_t>(bytes, position_file::kBatchCrc, position.batch.crc);
  store_be<std::int64_t>(bytes, position_file::kNextProducerId, position.next_producer_id);
  store_be<std::uint32_t>(bytes, position_file::kChecksum, crc32c(BytesView(bytes).first(position_file::kChecksum)));

  const std::shared_ptr<io::File> file =
      TRY(fs.open(io::join(log_directory, kAppliedPositionFile), io::OpenMode::create));
  TRY(file->write_at(FilePosition{0}, BytesView(bytes)));
  if (fsync == io::Fsync::yes) {
    TRY(file->sync());
    TRY(fs.sync_directory(log_directory));
  }
  return file->close();
}

}  // namespace cordwood::broker::metadata
