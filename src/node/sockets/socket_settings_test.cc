#include "node/sockets/socket_settings.h"

#include <gtest/gtest.h>

#include "io/memory_file_system.h"

namespace cordwood::node::socket_settings_test {
namespace {

class SocketSettings : public testing::Test {
 protected:
  void limit_automatic_tuning(const std::string& bytes) {
    fs_.create_directories("/proc/sys/net/ipv4").value();
    const std::string text = "4096\t8192\t" + bytes + "\n";
    for (const char* name : {"tcp_wmem", "tcp_rmem"}) {
      io::write_file_atomically(fs_, io::join("/proc/sys/net/ipv4", name), as_bytes(text)).value();
    }
  }
  net::ListenerOptions options_with(const std::string& value) {
    for (const char* key :
         {"socket.send.buffer.bytes", "socket.receive.buffer.bytes", "replica.socket.receive.buffer.bytes"}) {
      config_.given[key] = value;
    }
    net::ListenerOptions options;
    apply_socket_settings(environment_, config_, std::span(&options, 1));
    return options;
  }

  ManualClock clock_;
  MemoryLogger logger_;
  io::MemFileSystem fs_{&clock_};
  storage::LogEnvironment environment_{&fs_, &clock_, nullptr, &logger_};
  broker::Config config_;
};

TEST_F(SocketSettings, KafkasSampleValuesLeaveTheTuningOn) {
  for (const char* value : {"102400", "-1", "0"}) {
    const net::ListenerOptions options = options_with(value);
    EXPECT_FALSE(options.send_buffer || options.receive_buffer || replica_receive_buffer(environment_, config_));
    EXPECT_EQ(options.backlog, 1024);
  }
  EXPECT_TRUE(logger_.lines().empty());
}

TEST_F(SocketSettings, ABufferAboveTheTuningLimitIsFixed) {
  limit_automatic_tuning("65536");
  EXPECT_FALSE(options_with("32768").send_buffer);
  const net::ListenerOptions options = options_with("40000");
  EXPECT_EQ(options.send_buffer, ByteCount{40'000});
  EXPECT_EQ(options.receive_buffer, ByteCount{40'000});
  EXPECT_EQ(replica_receive_buffer(environment_, config_), ByteCount{40'000});
}

TEST_F(SocketSettings, ABufferThatTheKernelWouldCapBelowItsTuningIsOnlyReported) {
  limit_automatic_tuning("2147483647");
  EXPECT_FALSE(options_with("2147483647").send_buffer);
  EXPECT_TRUE(logger_.contains("raise net.core.wmem_max"));
  EXPECT_TRUE(logger_.contains("raise net.core.rmem_max"));
}

}  // namespace
}  // namespace cordwood::node::socket_settings_test
