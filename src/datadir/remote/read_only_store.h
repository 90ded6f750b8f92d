// A broker's remote store, opened by a tool. Nothing can be written to it or deleted from it.
//
// Thread safety: safe for all threads.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/random.h"
#include "base/result.h"
#include "datadir/remote/remote_range.h"
#include "io/file_system.h"
#include "record/walk.h"
#include "remote_log/layouts/segment_store.h"
#include "remote_log/reading/remote_reader.h"

namespace cordwood::offline {

// The values of the options in command/remote_options.h.
struct StoreChoice {
  std::optional<std::string> url;          // replaces cordwood.remote.storage of the file
  std::optional<std::string> config_file;  // a server.properties
};

// The references must outlive the store.
struct StoreProcess {
  io::FileSystem& fs;
  const Clock& clock;
  Random& random;
  std::function<std::optional<std::string>(std::string_view)> variable;  // for AWS_* and placeholders
  const std::atomic<bool>& interrupted;
};

class ReadOnlyStore {
 public:
  // Returns null if `choice` names no store. It does not use the network. Errors: those of reading the file, of
  // parse_store_settings() and of open_segment_store().
  static Result<std::unique_ptr<ReadOnlyStore>> open(const StoreProcess& process, const StoreChoice& choice);
  ~ReadOnlyStore();

  remote_log::SegmentStore& segments() const;
  // Its results and sources must not outlive this object.
  const remote_log::RemoteReader& reader() const;
  // Pass it to every call. It is triggered soon after `interrupted` is set.
  std::stop_token stop() const;
  // About settings that are ignored.
  const std::vector<std::string>& warnings() const;

  // Visits the checked batches of a range that has a segment. Errors: those of the reader and of `visit`.
  using VisitBatch = std::function<Result<void>(BytesView batch, const record::EntryInfo& info)>;
  Result<void> walk(const RemoteRange& range, const VisitBatch& visit) const;

 private:
  struct Parts;
  explicit ReadOnlyStore(std::unique_ptr<Parts> parts);

  std::unique_ptr<Parts> parts_;
};

}  // namespace cordwood::offline
