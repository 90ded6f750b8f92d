// Finds shell syntax that no shell has expanded, such as log.dirs=${HOME}/data. Like Kafka, the broker uses it
// literally.
#pragma once

#include "base/log.h"
#include "server/settings/setting_list.h"

namespace cordwood::server {

// Warns about ${NAME} in any setting that has an effect, and about $NAME and ~/ in a data directory. Call it after the
// placeholders are resolved. It never quotes text that a placeholder supplied.
void warn_about_shell_syntax(const SettingList& settings, Logger& logger);

}  // namespace cordwood::server
