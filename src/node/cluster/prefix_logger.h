// Tells apart the log lines of the nodes that share a process.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "base/log.h"

namespace cordwood::node {

// Thread safety: that of `inner`, which must outlive this object.
class PrefixLogger final : public Logger {
 public:
  PrefixLogger(Logger& inner, std::string prefix) : inner_(inner), prefix_(std::move(prefix)) {
    set_minimum(inner.minimum());
  }

  void write(Severity severity, std::string_view line) override { inner_.write(severity, prefix_ + std::string(line)); }

 private:
  Logger& inner_;
  const std::string prefix_;
};

}  // namespace cordwood::node
