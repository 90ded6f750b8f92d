// The read-only check that runs before the broker or a writing tool changes a byte. User guide:
// docs/reference/preflight.md.
//
// It reads the configuration, the listing and small files of each log directory, and the metadata log. It opens no
// partition log and takes no lock, so a rejected directory stays unchanged.
// Thread safety: these functions keep no state.
#pragma once

#include <memory>

#include "base/result.h"
#include "broker/config.h"
#include "broker/metadata/image.h"
#include "broker/preflight/finding.h"
#include "io/file_system.h"
#include "storage/log/partition_log.h"

namespace cordwood::broker::preflight {

struct Report {
  Findings findings;                             // Sorted by impact, the highest first.
  std::shared_ptr<const metadata::Image> image;  // Null if the metadata log is absent, empty or unreadable.
  bool is_member_directory = false;              // The metadata log is a broker's copy of the log of other nodes.
};

// Examines the settings and the directories that `config` names. Read errors become findings. A directory that does
// not exist has none, and neither has an unreadable log directory, which a start takes offline.
Report examine(io::FileSystem& fs, const Config& config);

// The first step of a start. Fails with Errc::locked if another process holds a directory, and with the text of all
// rejecting findings if there are any. Otherwise logs each warning once.
Result<Report> examine_for_start(storage::LogEnvironment environment, const Config& config);

// The same without the report. For released programs (compat/).
Result<void> require_safe_start(storage::LogEnvironment environment, const Config& config);

}  // namespace cordwood::broker::preflight
