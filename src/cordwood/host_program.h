// What a broker must take care of because it runs inside another program.
#pragma once

#include <csignal>
#include <cstddef>
#include <filesystem>
#include <string>

#include "base/log.h"
#include "base/result.h"
#include "broker/config.h"
#include "cordwood/cordwood.h"

namespace cordwood::embedding {

// sendfile() raises SIGPIPE when a client has disconnected, which would end the host program. The broker's threads
// inherit the mask of the thread that starts them, so the program's own handling of the signal stays as it is.
class SigpipeBlock {
 public:
  SigpipeBlock();
  ~SigpipeBlock();
  SigpipeBlock(const SigpipeBlock&) = delete;
  SigpipeBlock& operator=(const SigpipeBlock&) = delete;

 private:
  sigset_t before_{};
};

// Leaves most file descriptors to the host program.
std::size_t max_open_segments();

// The path is made absolute because the host program may change its working directory.
Result<std::string> absolute_directory(const std::filesystem::path& directory);

// Unless `settings` say otherwise, the broker listens on a free port of 127.0.0.1.
Result<broker::Config> make_config(const std::string& directory, const Settings& settings, Logger& logger);

}  // namespace cordwood::embedding
