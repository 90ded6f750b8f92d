// The file through which a secured broker gives its generated inspector token to its owner, instead of logging it.
//
// It is a plain file in a log directory, which Kafka ignores. Thread safety: one thread.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"

namespace cordwood::server {

class TokenFile {
 public:
  // Replaces inspector.token in `directory` by one that only this user can read. The caller must hold the directory's
  // lock.
  static Result<std::unique_ptr<TokenFile>> create(const std::string& directory, std::string_view token);
  // Deletes the file.
  ~TokenFile();
  TokenFile(const TokenFile&) = delete;
  TokenFile& operator=(const TokenFile&) = delete;

  // An absolute path.
  const std::string& path() const { return path_; }

 private:
  explicit TokenFile(std::string path) : path_(std::move(path)) {}

  const std::string path_;
};

}  // namespace cordwood::server
