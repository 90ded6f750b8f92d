#include "logs.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <climits>

#include "record/batch.h"

namespace cordwood::bench {

Result<std::vector<Waiter>> Log::append(std::span<const iovec> batches) {
  const std::scoped_lock lock(mutex_);
  while (!batches.empty()) {
    const auto some = batches.first(std::min<std::size_t>(batches.size(), IOV_MAX));
    batches = batches.subspan(some.size());
    std::int64_t bytes = 0;
    for (const iovec& piece : some) {
      const MutableBytesView batch(static_cast<std::byte*>(piece.iov_base), piece.iov_len);
      const std::int64_t records = record::BatchView(batch).record_count();
      if (end_offset_ == 0) std::tie(batch_bytes_, batch_records_) = std::pair(std::ssize(batch), records);
      is_uniform_ &= std::ssize(batch) == batch_bytes_ && records == batch_records_;
      store_be(batch, record::kBaseOffset, end_offset_);
      end_offset_ += records;
      bytes += std::ssize(batch);
    }
    const ssize_t written = ::pwritev(file_.get(), some.data(), static_cast<int>(some.size()), size_);
    if (written != bytes) return system_error("cannot write a log", written < 0 ? errno : ENOSPC);
    size_ += bytes;
  }
  return std::exchange(waiters_, {});
}

Result<Log::Range> Log::locate(std::int64_t offset, std::int64_t max_bytes) const {
  const std::scoped_lock lock(mutex_);
  if (!is_uniform_) return Error{Errc::unsupported, "cannot fetch from a log whose batches differ in size"};
  if (offset < 0 || offset > end_offset_) return Error{Errc::out_of_range, "a fetch offset is out of range"};
  const std::int64_t position = offset / batch_records_ * batch_bytes_;
  return Range{file_.get(), position, std::min(size_ - position, std::max(max_bytes, batch_bytes_)), end_offset_};
}

bool Log::wait_if_at_end(const Waiter& waiter) {
  const std::scoped_lock lock(mutex_);
  if (waiter.offset != end_offset_) return false;
  waiters_.push_back(waiter);
  return true;
}

std::int64_t Log::end_offset() const {
  const std::scoped_lock lock(mutex_);
  return end_offset_;
}

Result<void> Topics::create(const std::string& name, std::int32_t partitions, Durability durability) {
  if (partitions < 1 || name.contains('/')) return Error{Errc::invalid, "invalid topic name or partition count"};
  const std::scoped_lock lock(mutex_);
  if (topics_.contains(name)) return Error{Errc::exists, "the topic exists"};
  auto topic = std::make_shared<BareTopic>();
  topic->name = name;
  topic->id = {1, ++created_};
  while (std::ssize(topic->logs) < partitions) {
    const std::filesystem::path path = file_of(name, topic->logs.size());
    net::UniqueFd file(::open(path.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC | O_NOATIME, 0644));
    if (!file.valid()) return Error{Errc::io, "cannot create " + path.string(), errno};
    ::posix_fadvise(file.get(), 0, 0, POSIX_FADV_SEQUENTIAL);  // as Cordwood does for cold reads
    if (durability == Durability::disk) topic->flushers.emplace_back(file.get());
    topic->logs.emplace_back(std::move(file));
  }
  topics_[name] = std::move(topic);
  return {};
}

void Topics::remove(const std::string& name) {
  const std::scoped_lock lock(mutex_);
  const auto removed = topics_.extract(name);
  for (std::size_t i = 0; removed && i < removed.mapped()->logs.size(); ++i) (void)::unlink(file_of(name, i).c_str());
}

std::shared_ptr<BareTopic> Topics::find(const std::string& name) const {
  const std::scoped_lock lock(mutex_);
  const auto found = topics_.find(name);
  return found == topics_.end() ? nullptr : found->second;
}

std::shared_ptr<BareTopic> Topics::find(Uuid id) const {
  const std::scoped_lock lock(mutex_);
  const auto found = std::ranges::find(topics_, id, [](const auto& entry) { return entry.second->id; });
  return found == topics_.end() ? nullptr : found->second;
}

std::filesystem::path Topics::file_of(const std::string& name, std::size_t partition) const {
  return folder_ / fmt::format("{}-{}.log", name, partition);
}

}  // namespace cordwood::bench
