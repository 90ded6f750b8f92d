#include "offline/remote/log_download.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "record/builder.h"
#include "record/control_record.h"
#include "storage/directory_files.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::offline {
namespace {

constexpr std::size_t kDownloadBufferBytes = 1 * MiB;

class LogDownload {
 public:
  LogDownload(const ReadOnlyStore& store, const ListedLog& log, const DownloadTarget& target)
      : store_(store), log_(log), target_(target), catalog_(log.catalog()), history_(log.history()), next_(log.start) {}

  Result<DownloadedLog> run() {
    while (next_ < log_.end) {
      const RemoteRange range = first_remote_range(catalog_, history_, next_, log_.end);
      TRY(range.segment ? copy(range) : skip_gap(range.end));
    }
    if (!log_.is_continued) TRY(abort_open_transactions());
    TRY(close_file());
    result_.end = next_;
    return std::move(result_);
  }

 private:
  struct OpenTransaction {
    Offset first_offset;
    std::int16_t producer_epoch = 0;
  };

  Result<void> copy(const RemoteRange& range) {
    TRY(close_file());
    Result<void> written;
    Result<void> walked = store_.walk(range, [&](BytesView batch, const record::EntryInfo& info) {
      written = append(batch, info);
      return written;
    });
    TRY(std::move(written));
    if (walked) {
      next_ = range.end;
      return {};
    }
    if (walked.error().code != Errc::corrupt && walked.error().code != Errc::not_found) return walked;
    result_.notes.push_back(fmt::format("skipped a copy from offset {} on: {}", next_, walked.error().message()));
    catalog_.update(remote_log::update_of(*range.segment, remote_log::SegmentState::delete_started, {}, {}));
    return {};
  }

  Result<void> skip_gap(Offset end) {
    const std::string gap = describe_offsets(next_, end);
    if (target_.on_loss == OnLoss::fail) {
      return Error{Errc::corrupt,
                   fmt::format("no intact upload holds {}{}. To import the other records, add --accept-loss", gap,
                               result_.notes.empty() ? "" : " (" + result_.notes.back() + ")")};
    }
    if (std::ssize(open_) > (end - next_).value) {
      return Error{Errc::corrupt, fmt::format("{} are missing while {} transactions are open, which are too many to "
                                              "abort there. Restore the missing objects",
                                              gap, open_.size())};
    }
    result_.notes.push_back(fmt::format("lost {}, which consumers will skip", gap));
    result_.has_gaps = true;
    TRY(abort_open_transactions());
    if (next_ == end) return {};
    // As after `repair`, this shows consumers and `verify` that no segment was lost later.
    record::BatchHeader header;
    header.base_offset = end - OffsetDelta{1};
    header.partition_leader_epoch = leader_epoch_at(header.base_offset);
    header.max_timestamp = last_timestamp_;
    return add(record::make_empty_batch(header));
  }

  Result<void> abort_open_transactions() {
    for (const auto& [producer_id, transaction] : std::exchange(open_, {})) {
      result_.aborted.push_back({producer_id, transaction.first_offset, next_});
      TRY(add(record::make_marker_batch({.offset = next_,
                                         .partition_leader_epoch = leader_epoch_at(next_),
                                         .producer_id = {producer_id},
                                         .producer_epoch = {transaction.producer_epoch},
                                         .type = record::ControlType::abort,
                                         .coordinator_epoch = 0,
                                         .timestamp = last_timestamp_})));
    }
    return {};
  }

  std::int32_t leader_epoch_at(Offset offset) const {
    return history_.epoch_of(std::min(offset, log_.end - OffsetDelta{1})).value_or(LeaderEpoch{-1}).value;
  }

  Result<void> add(const ByteVector& batch) {
    const record::EntryInfo info = TRY(record::check_entry(batch));
    return append(batch, info);
  }

  Result<void> append(BytesView batch, const record::EntryInfo& info) {
    if (info.header && info.header->is_control()) {
      open_.erase(info.header->producer_id);
    } else if (info.header && info.header->is_transactional()) {
      open_.try_emplace(info.header->producer_id, OpenTransaction{info.base_offset}).first->second.producer_epoch =
          info.header->producer_epoch;
    }
    // The log start may lie inside the first batch.
    if (!file_base_) file_base_ = std::min(next_, info.base_offset);
    next_ = next(info.last_offset);
    last_timestamp_ = info.max_timestamp;
    result_.size += info.size;
    target_.advance(info.size);
    if (!target_.directory) return {};
    buffer_.insert(buffer_.end(), batch.begin(), batch.end());
    return buffer_.size() < kDownloadBufferBytes ? Result<void>() : write_buffer();
  }

  Result<void> write_buffer() {
    if (buffer_.empty()) return {};
    if (!file_) {
      const std::string name = storage::segment_file_name(*file_base_, storage::kLogSuffix);
      file_ = TRY(target_.fs.open(io::join(*target_.directory, name), io::OpenMode::create_new));
      file_end_ = FilePosition{0};
    }
    TRY(file_->write_at(file_end_, buffer_));
    file_end_ += ByteCount{std::ssize(buffer_)};
    buffer_.clear();
    return {};
  }

  Result<void> close_file() {
    TRY(write_buffer());
    file_base_.reset();
    const std::shared_ptr<io::File> file = std::exchange(file_, nullptr);
    if (!file) return {};
    TRY(file->sync());
    return file->close();
  }

  const ReadOnlyStore& store_;
  const ListedLog& log_;
  const DownloadTarget& target_;
  remote_log::PartitionCatalog catalog_;
  const remote_log::LogHistory history_;
  Offset next_;
  TimestampMs last_timestamp_ = kNoTimestamp;
  std::map<std::int64_t, OpenTransaction> open_;  // by producer id
  DownloadedLog result_;

  std::optional<Offset> file_base_;
  std::shared_ptr<io::File> file_;
  FilePosition file_end_;
  ByteVector buffer_;
};

}  // namespace

Result<DownloadedLog> download_log(const ReadOnlyStore& store, const ListedLog& log, const DownloadTarget& target) {
  return LogDownload(store, log, target).run();
}

}  // namespace cordwood::offline
