// Finds the current user's brokers in /proc, whichever copy of the program they run.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include "base/result.h"
#include "io/file_system.h"
#include "server/command_line.h"

namespace cordwood::server {

struct BrokerProcess {
  pid_t pid = 0;
  io::Path directory;                     // in /proc
  std::vector<std::string> command_line;  // the program first
};

Result<std::vector<BrokerProcess>> running_brokers(io::FileSystem& fs);

// Parses the command line of a broker that was started as `cordwood` or as kafka-server-start.
Result<RunBroker> broker_arguments_of(const std::vector<std::string>& command_line);

}  // namespace cordwood::server
