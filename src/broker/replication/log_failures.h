// Takes a log directory offline when a read or a write in it has failed.
//
// Thread safety: safe for all threads.
#pragma once

#include <functional>
#include <utility>

#include "base/result.h"
#include "storage/manager/log_manager.h"

namespace cordwood::broker {

class LogFailures {
 public:
  // `check_directories` runs inside report() when a directory may have gone offline.
  LogFailures(storage::LogManager& logs, std::function<void()> check_directories)
      : logs_(logs), check_directories_(std::move(check_directories)) {}

  // Does nothing for an error that says nothing about the disk, such as corrupt data. The caller must hold no lock of a
  // partition or a log.
  void report(const storage::PartitionLog& log, const Error& error);

 private:
  storage::LogManager& logs_;
  const std::function<void()> check_directories_;
};

}  // namespace cordwood::broker
