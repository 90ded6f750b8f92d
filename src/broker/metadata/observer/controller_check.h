// Keeps a member from starting under a controller that is older than the member, such as one from a backup.
//
// That controller would assign producer ids and leader epochs a second time, and would not know the newer topics.
// The observer calls these steps in order:
//   1. open() reads the position that the previous run has applied.
//   2. If there is one, the observer fetches that batch again, and verify() compares it. Nothing is written so far.
//   3. check_first_image() runs before the first image is published. If step 2 could not prove that the controller has
//      the batch, it compares the image with the counters in the member's logs.
//   4. remember() saves the position before each image is published.
//
// An operator overrides the check for one start by creating kAcceptOlderControllerFile.
// Thread safety: the metadata thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "broker/metadata/image.h"
#include "broker/metadata/observer/applied_position.h"
#include "broker/metadata/observer/fetched_metadata.h"
#include "storage/log/partition_log.h"

namespace cordwood::broker::metadata {

// In the metadata directory, beside __cluster_metadata-0. Its content does not matter.
inline constexpr const char* kAcceptOlderControllerFile = "accept-older-controller";

// Whole sentences for an error message, without the last period.
std::string older_controller_remedy(const io::Path& metadata_dir);

class ControllerCheck {
 public:
  struct Member {
    NodeId node_id;
    io::Path metadata_dir;
    std::vector<io::Path> log_dirs;
    std::optional<std::int64_t> broker_epoch;  // of a registration that the controller has committed
  };
  enum class Verdict : std::uint8_t {
    go_on,
    skip_producer_ids,  // Request a block of producer ids, and check the next image.
  };

  // If the operator has accepted an older controller, this sets the local copy of the metadata log aside.
  // Errors: io, no_space.
  static Result<ControllerCheck> open(storage::LogEnvironment environment, Member member);

  // Where to fetch the response for verify(). Absent if there is nothing to verify.
  std::optional<ReplicaPosition> position_to_verify() const;
  // Both fail with Errc::corrupt, the evidence and the remedy if the controller is older.
  Result<void> verify(const FetchedMetadata& fetched);
  Result<Verdict> check_first_image(const Image& image);

  // `batch` is the last one in `image`. It is absent if the image is just a snapshot. Errors: io.
  Result<void> remember(const Image& image, const std::optional<BatchIdentity>& batch);

 private:
  ControllerCheck(storage::LogEnvironment environment, Member member);
  Result<void> set_local_copy_aside();
  Result<void> check_counters(const Image& image);
  Result<void> finish_acceptance();
  Error controller_is_older(const std::string& evidence) const;

  storage::LogEnvironment environment_;
  Member member_;
  io::Path log_directory_;
  std::optional<AppliedPosition> earlier_;
  bool is_accepted_ = false;                    // by the operator, and the file is still there
  bool is_verified_ = false;                    // the controller has the batch of `earlier_`
  bool is_position_durable_ = false;            // the file holds a position in this controller's log
  std::optional<std::int64_t> skip_ids_below_;  // present once the counters have been checked
};

}  // namespace cordwood::broker::metadata
