// The bare server's topics: one file per partition, with no index files, no segments and no recovery.
#pragma once

#include <cstdint>
#include <deque>
#include <filesystem>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/uuid.h"
#include "security/transport/unique_fd.h"

namespace cordwood::bench {

// A fetch of one partition that waits at the log end.
struct Waiter {
  std::shared_ptr<net::UniqueFd> socket;
  std::int32_t correlation_id = 0;
  std::int64_t offset = 0;
  std::int64_t max_bytes = 0;
};

// Thread safety: safe for all threads.
class Log {
 public:
  struct Range {
    int fd = -1;
    std::int64_t position = 0;
    std::int64_t size = 0;
    std::int64_t end_offset = 0;  // of the log
  };

  explicit Log(net::UniqueFd file) : file_(std::move(file)) {}

  // Sets the batch's base offset and writes it. Returns the fetches that were waiting.
  Result<std::vector<Waiter>> append(MutableBytesView batch);
  // Returns `max_bytes` from the batch that begins at `offset`, but at least that batch.
  Result<Range> locate(std::int64_t offset, std::int64_t max_bytes) const;
  // Keeps the waiter if it is at the log end. It never times out.
  bool wait_if_at_end(const Waiter& waiter);
  std::int64_t end_offset() const;

 private:
  struct Stored {
    std::int64_t base_offset;
    std::int64_t position;
  };

  net::UniqueFd file_;
  mutable std::mutex mutex_;
  std::int64_t size_ = 0;
  std::int64_t end_offset_ = 0;
  std::deque<Stored> batches_;
  std::vector<Waiter> waiters_;
};

struct BareTopic {
  Uuid id;
  std::deque<Log> logs;
};

// Thread safety: safe for all threads.
class Topics {
 public:
  explicit Topics(std::filesystem::path folder) : folder_(std::move(folder)) {}

  // Errors: exists, invalid, io.
  Result<void> create(const std::string& name, std::int32_t partitions);
  void remove(const std::string& name);
  // Both return null for an unknown topic.
  std::shared_ptr<BareTopic> find(const std::string& name) const;
  std::shared_ptr<BareTopic> find(Uuid id) const;

 private:
  std::filesystem::path file_of(const std::string& name, std::size_t partition) const;

  std::filesystem::path folder_;
  mutable std::mutex mutex_;
  std::map<std::string, std::shared_ptr<BareTopic>> topics_;
  std::uint64_t created_ = 0;
};

}  // namespace cordwood::bench
