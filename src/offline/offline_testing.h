// Directories of tests/golden in memory, and commands run on them.
#pragma once

#include <atomic>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/random.h"
#include "command/command.h"
#include "datadir/datadir_testing.h"
#include "io/memory_file_system.h"

namespace cordwood::offline {

struct CommandRun {
  int code = 0;
  std::string out;
  std::string err;
};

inline CommandRun run_command(const cli::Command& command, const std::vector<std::string>& words, io::FileSystem& fs,
                              Clock* clock = nullptr) {
  ManualClock standing;
  SeededRandom random(1);
  cli::MemoryInput in("");
  cli::MemoryOutput out;
  cli::MemoryOutput err;
  const std::atomic<bool> interrupted = false;
  const cli::CommandList commands({});
  const auto no_variable = [](std::string_view) { return std::optional<std::string>(); };
  cli::Session session{clock != nullptr ? *clock : standing, random, fs, in, out, err, no_variable, interrupted, "test", commands};
  CommandRun run;
  run.code = command.run(command, words, session);
  run.out = out.text();
  run.err = err.text();
  return run;
}

}  // namespace cordwood::offline
