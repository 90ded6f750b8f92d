// The cordwood_log_directory_* metrics.
#pragma once

#include <span>

#include "base/metrics/text_writer.h"
#include "node/storage_usage.h"

namespace cordwood::node {

// A value that is absent in a DirectoryUsage has no series.
void write_storage_metrics(metrics::TextWriter& text, std::span<const DirectoryUsage> directories);

}  // namespace cordwood::node
