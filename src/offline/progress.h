// A progress line for commands that read or copy much data.
#pragma once

#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/types.h"
#include "command/session.h"

namespace cordwood::offline {

// Shows the bytes done and the time left on stderr, if stderr is a terminal.
// Thread safety: one thread at a time.
class Progress {
 public:
  Progress(cli::Session& session, std::string_view what, ByteCount total);
  ~Progress();
  void advance(ByteCount by);
  // Erases the line, so that something else can be printed.
  void clear();

 private:
  cli::Session& session_;
  const std::string what_;
  const ByteCount total_;
  const bool shown_;
  const MonotonicNs started_;
  MonotonicNs last_;
  ByteCount done_{0};
  bool visible_ = false;
};

}  // namespace cordwood::offline
