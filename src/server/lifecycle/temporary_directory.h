// The data directory of an ephemeral broker.
#pragma once

#include <memory>
#include <utility>

#include "base/result.h"
#include "io/file_system.h"

namespace cordwood::server {

// A new directory that only this user can read. The destructor removes it with its contents.
class TemporaryDirectory {
 public:
  // Creates `parent`/cordwood-XXXXXX. The error says how to choose another place.
  static Result<std::unique_ptr<TemporaryDirectory>> create(const io::Path& parent);
  ~TemporaryDirectory() { remove(); }
  TemporaryDirectory(const TemporaryDirectory&) = delete;
  TemporaryDirectory& operator=(const TemporaryDirectory&) = delete;

  // An absolute path.
  const io::Path& path() const { return path_; }

  // For a process that ends without running destructors. Safe for all threads.
  void remove() const;

 private:
  explicit TemporaryDirectory(io::Path path) : path_(std::move(path)) {}

  io::Path path_;
};

}  // namespace cordwood::server
