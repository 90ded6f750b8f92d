// Shows what a change of a topic's settings would delete, without making the change.
//
// The broker's own code validates the change, derives the log settings from it and decides on each segment.
// Thread safety: safe for all threads except event loops.
#pragma once

#include <string>

#include "base/clock.h"
#include "base/result.h"
#include "broker/view.h"
#include "inspector/api.h"
#include "inspector/sources/source.h"

namespace cordwood::inspector {

// `source` must describe the broker of `view`. Fails with Errc::not_found for an unknown topic, and with Errc::invalid
// if the broker would reject the change.
Result<api::SettingsPreview> preview_topic_settings(const broker::View& view, Source& source, const Clock& clock,
                                                    const std::string& topic, const api::SettingChanges& changes);

}  // namespace cordwood::inspector
