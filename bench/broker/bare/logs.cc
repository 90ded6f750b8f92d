#include "logs.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "record/batch.h"

namespace cordwood::bench {

Result<std::vector<Waiter>> Log::append(MutableBytesView batch) {
  const std::scoped_lock lock(mutex_);
  store_be(batch, record::kBaseOffset, end_offset_);
  const ssize_t written = ::pwrite(file_.get(), batch.data(), batch.size(), size_);
  if (written != std::ssize(batch)) return system_error("cannot write a log", written < 0 ? errno : ENOSPC);
  batches_.push_back({end_offset_, size_});
  end_offset_ += record::BatchView(batch).record_count();
  size_ += written;
  return std::exchange(waiters_, {});
}

Result<Log::Range> Log::locate(std::int64_t offset, std::int64_t max_bytes) const {
  const std::scoped_lock lock(mutex_);
  if (offset == end_offset_) return Range{file_.get(), size_, 0, end_offset_};
  const auto found = std::ranges::lower_bound(batches_, offset, {}, &Stored::base_offset);
  if (found == batches_.end() || found->base_offset != offset) {
    return Error{Errc::out_of_range, "no batch begins at a fetch offset"};
  }
  const std::int64_t batch_end = found + 1 == batches_.end() ? size_ : found[1].position;
  const std::int64_t end = std::clamp(found->position + max_bytes, batch_end, size_);
  return Range{file_.get(), found->position, end - found->position, end_offset_};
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

Result<void> Topics::create(const std::string& name, std::int32_t partitions) {
  if (partitions < 1 || name.contains('/')) return Error{Errc::invalid, "invalid topic name or partition count"};
  const std::scoped_lock lock(mutex_);
  if (topics_.contains(name)) return Error{Errc::exists, "the topic exists"};
  auto topic = std::make_shared<BareTopic>();
  topic->id = {1, ++created_};
  while (std::ssize(topic->logs) < partitions) {
    const std::filesystem::path path = file_of(name, topic->logs.size());
    net::UniqueFd file(::open(path.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC | O_NOATIME, 0644));
    if (!file.valid()) return Error{Errc::io, "cannot create " + path.string(), errno};
    ::posix_fadvise(file.get(), 0, 0, POSIX_FADV_SEQUENTIAL);  // as Cordwood does for cold reads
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
