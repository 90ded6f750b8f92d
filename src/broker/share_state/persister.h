// Gives partition leaders and group coordinators access to the share coordinator of a share partition.
//
// It finds the coordinator, creates __share_group_state if that is missing, and retries while the coordinator loads
// or moves. A request to this broker's own coordinator is a function call.
// Thread safety: safe for all threads. No method waits. `done` runs exactly once, with no lock of the coordinator held,
// either before the method returns or later on any thread. The caller must not be inside a coordinator's operation.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "broker/share_state/partition_state.h"
#include "protocol/error_code.h"

namespace cordwood::broker::share_state {

// The error of one partition in a response of the share coordinator.
struct Status {
  protocol::ErrorCode error = protocol::ErrorCode::NONE;
  std::optional<std::string> message;
  bool is_ok() const { return error == protocol::ErrorCode::NONE; }
};

class Persister {
 public:
  using Done = std::function<void(const Status&)>;
  using ReadDone = std::function<void(const Status&, PartitionState)>;

  virtual ~Persister() = default;

  // Creates the state, or replaces it. `start_offset` may be kUninitializedOffset.
  virtual void initialize(const Key& key, std::int32_t state_epoch, Offset start_offset, Done done) = 0;
  // Also fences the leaders of earlier epochs.
  virtual void read(const Key& key, std::int32_t leader_epoch, ReadDone done) = 0;
  // Merges `change` into the state. Concurrent writes to one key may be applied in any order.
  virtual void write(const Key& key, PartitionState change, Done done) = 0;
  // Reads the state without its batches, and fences nobody.
  virtual void read_summary(const Key& key, ReadDone done) = 0;
  virtual void remove(const Key& key, Done done) = 0;
};

}  // namespace cordwood::broker::share_state
