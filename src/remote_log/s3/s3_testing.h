// A fixture that opens an S3 store on a scripted server. Its clock stands still, and its retries do not pause.
#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "io/memory_file_system.h"
#include "remote_log/s3/s3_store.h"
#include "security/http/scripted_server_testing.h"

namespace cordwood::remote_log::s3 {

inline std::string error_response(int status, std::string_view code, std::string_view more = {},
                                  std::string_view headers = {}) {
  return security::response_text(
      status, fmt::format("<?xml version=\"1.0\"?>\n<Error><Code>{}</Code>{}</Error>", code, more), headers);
}

class S3Test : public testing::Test {
 protected:
  struct NoJitter final : Random {
    std::uint64_t next() override { return 0; }
  };

  S3Test() {
    settings.variables = {{"AWS_ENDPOINT_URL", server.url().describe()},
                          {"AWS_ACCESS_KEY_ID", key_id},
                          {"AWS_SECRET_ACCESS_KEY", secret},
                          {"HOME", "/home"}};
    fs.create_directories("/home/.aws").value();
  }

  static std::string throwaway(std::string_view name) { return fmt::format("{}{:x}", name, SystemRandom().next()); }

  void set(std::string_view key, const std::string& value) {
    settings.properties.set("rsm.config.storage." + std::string(key), value, "server.properties line 7");
  }
  void forget_key() {
    settings.variables.erase("AWS_ACCESS_KEY_ID");
    settings.variables.erase("AWS_SECRET_ACCESS_KEY");
  }
  void write_file(const std::string& path, std::string_view text) {
    io::write_file_atomically(fs, path, as_bytes(text)).value();
  }

  Result<std::unique_ptr<ObjectStore>> open() { return open_s3_store(settings, environment); }
  std::string open_error() {
    const auto opened = open();
    return opened ? "no error" : opened.error().message();
  }
  ObjectStore& store() {
    if (!opened_store) opened_store = *open();
    return *opened_store;
  }

  // Sends one request that succeeds, and returns it.
  security::ScriptedServer::Request probe() {
    server.add(security::response_text(204));
    const Result<void> removed = store().remove("k", {});
    EXPECT_TRUE(removed) << removed.error().message();
    return server.requests().back();
  }

  security::ScriptedServer server;
  io::MemFileSystem fs;
  ManualClock clock;  // 2023-11-14T22:13:20Z
  NoJitter random;
  MemoryLogger logger;
  const std::string key_id = throwaway("key");
  const std::string secret = throwaway("secret");
  S3Settings settings{.bucket = "archive"};
  StoreEnvironment environment{&fs, &clock, &random, &logger};
  std::unique_ptr<ObjectStore> opened_store;
};

}  // namespace cordwood::remote_log::s3
