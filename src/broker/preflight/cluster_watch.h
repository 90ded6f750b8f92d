// The preflight check of a cluster member's metadata. The local copy of the metadata log may be out of date, so a
// member checks the first image that has caught up, before it opens a log, and every later image before it applies it.
//
// Thread safety: none.
#pragma once

#include <set>
#include <string>

#include "base/result.h"
#include "broker/config.h"
#include "broker/metadata/image_delta.h"
#include "broker/preflight/finding.h"
#include "storage/log/partition_log.h"

namespace cordwood::broker::preflight {

class ClusterWatch {
 public:
  // `config` must outlive the watch.
  ClusterWatch(storage::LogEnvironment environment, const Config& config);

  // Both fail if the broker could lose records by applying the image. They log a warning for each kind of state that
  // the broker does not honour, when it first appears. check_first() also reads the log directories.
  Result<void> check_first(const metadata::Image& image);
  Result<void> check_image_change(const metadata::ImageChange& change);
  // For released programs (compat/).
  Result<void> check_change(const metadata::Image& before, const metadata::Image& after);

 private:
  Result<void> conclude(const Findings& findings);

  const storage::LogEnvironment environment_;
  const Config& config_;
  std::set<std::string> logged_kinds_;
};

}  // namespace cordwood::broker::preflight
