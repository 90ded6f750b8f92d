// Reports state that Cordwood preserves for Kafka but does not serve.
//
// Groups with records of unknown types are not reported here. Counting them takes a replay of __consumer_offsets, so
// the group coordinator reports them when it loads.
#pragma once

#include "broker/config.h"
#include "broker/metadata/image.h"
#include "broker/preflight/finding.h"

namespace cordwood::broker::preflight {

// Adds one warning, with a count, for each kind of such state in the metadata log at `metadata_log`.
// That includes ACLs if `config` names no authorizer.
void report_unserved_state(const Config& config, const metadata::Image& image, const io::Path& metadata_log,
                           Findings& findings);

// The same for a broker with default settings.
void report_unserved_state(const metadata::Image& image, const io::Path& metadata_log, Findings& findings);

}  // namespace cordwood::broker::preflight
