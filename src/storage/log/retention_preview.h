// Describes a retention verdict that has not been applied, for explanations and dry runs.
#pragma once

#include <string>

#include "storage/log/retention.h"

namespace cordwood::storage {

// Like describe(), but says "is due for deletion" instead of "is deleted".
std::string describe_preview(const RetentionVerdict& verdict);

}  // namespace cordwood::storage
