// A flat collection of named objects, such as an S3 bucket or a directory.
//
// A key is a path with '/' between its parts. An object is written once, and is visible whole or not at all.
// Every call may block, so none may run on an event loop or on the broker's I/O pool. A call has a deadline, and has
// retried what is worth retrying before it fails. Its errors name the store and the key, and contain no secret:
//   not_found   the object does not exist
//   invalid     a setting is wrong, such as the bucket, the region or the credentials
//   limit       the memory for a buffer is short
//   closed      `stop` was requested
//   io          anything else, including a timeout; a write or a removal may still have taken effect
// Thread safety: a store is safe for all threads. A writer belongs to one thread at a time.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/random.h"
#include "base/resources/memory_pool.h"
#include "base/result.h"
#include "base/types.h"
#include "io/file_system.h"

namespace cordwood::remote_log {

// What a store needs from its process. All of it must outlive the store.
struct StoreEnvironment {
  io::FileSystem* fs = nullptr;
  Clock* clock = nullptr;
  Random* random = nullptr;
  Logger* logger = nullptr;
  std::shared_ptr<MemoryPool> memory;  // for the buffers of uploads; if null, nothing is reserved
};

struct ObjectInfo {
  std::string key;
  ByteCount size;
  TimestampMs modified;
};

// Writes one object from its start to its end. Destroying it before commit() discards what was written.
class ObjectWriter {
 public:
  virtual ~ObjectWriter() = default;

  virtual Result<void> write(BytesView bytes) = 0;
  // After this has succeeded, the object is durable, and the store has confirmed that it holds the written bytes.
  virtual Result<void> commit() = 0;
};

class ObjectStore {
 public:
  virtual ~ObjectStore() = default;

  // The URL of the store, for messages.
  virtual std::string location() const = 0;

  // `size_hint` is about the size that the object will have. The store must outlive the writer.
  virtual Result<std::unique_ptr<ObjectWriter>> create(const std::string& key, ByteCount size_hint,
                                                       const std::stop_token& stop) = 0;
  // Fills `into` from `position` on, and returns the number of bytes. It is smaller only if the object ends first.
  virtual Result<std::size_t> read(const std::string& key, FilePosition position, MutableBytesView into,
                                   const std::stop_token& stop) = 0;
  // Returns a whole object. Fails with Errc::corrupt if it is larger than `max_size`.
  virtual Result<ByteVector> read_all(const std::string& key, ByteCount max_size, const std::stop_token& stop) = 0;
  // Visits every object whose key starts with `prefix`, in no particular order.
  virtual Result<void> list(const std::string& prefix, const std::function<void(ObjectInfo)>& visit,
                            const std::stop_token& stop) = 0;
  // Succeeds if the object does not exist.
  virtual Result<void> remove(const std::string& key, const std::stop_token& stop) = 0;
};

}  // namespace cordwood::remote_log
