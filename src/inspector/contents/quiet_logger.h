// Discards all messages. Thread safety: safe for all threads.
#pragma once

#include <string_view>

#include "base/log.h"

namespace cordwood::inspector {

class QuietLogger final : public Logger {
 public:
  void write(Severity /*severity*/, std::string_view /*message*/) override {}
};

}  // namespace cordwood::inspector
