// Starts the objects of uploads as their buffers fit into the memory pool.
//
// An upload that finds the pool full waits for a running one, because a failure would cost records in the catalog. If
// none is running it goes ahead, so a pool that is too small only makes the uploads take turns.
// Thread safety: safe for all threads.
#pragma once

#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>

#include "base/mutex.h"
#include "remote_log/stores/object_store.h"

namespace cordwood::remote_log {

class UploadGate {
 public:
  // The store must outlive the gate. Without a pool, nothing waits.
  UploadGate(ObjectStore& objects, std::shared_ptr<MemoryPool> memory);

  // Like ObjectStore::create(). The writer also holds `buffer_size` bytes of the pool for its caller, and must not
  // outlive the gate.
  Result<std::unique_ptr<ObjectWriter>> create(const std::string& key, ByteCount size_hint, ByteCount buffer_size,
                                               const std::stop_token& stop);

 private:
  class Writer;

  ObjectStore& objects_;
  const std::shared_ptr<MemoryPool> memory_;
  Mutex mu_;
  ConditionVariable changed_;
  bool is_creating_ GUARDED_BY(mu_) = false;  // one at a time, so that each sees the reservations of the others
  std::int64_t started_ GUARDED_BY(mu_) = 0;
  std::int64_t finished_ GUARDED_BY(mu_) = 0;
};

}  // namespace cordwood::remote_log
