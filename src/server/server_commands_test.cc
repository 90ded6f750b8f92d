#include "server/server_commands.h"

#include <gtest/gtest.h>

namespace cordwood::server::server_commands_test {
namespace {

TEST(ServerStop, KnowsBrokersByTheirCommandLine) {
  EXPECT_TRUE(is_broker_command_line({"cordwood"}));
  EXPECT_TRUE(is_broker_command_line({"/usr/bin/cordwood", "broker", "server.properties"}));
  EXPECT_TRUE(is_broker_command_line({"./cordwood", "--override", "node.id=2"}));
  EXPECT_TRUE(is_broker_command_line({"bin/kafka-server-start.sh", "-daemon", "server.properties"}));
  EXPECT_TRUE(is_broker_command_line({"cordwood", "--ephemeral", "--topic", "orders:3"}));
  EXPECT_TRUE(is_broker_command_line({"cordwood", "--data-dir=data", "--port", "9093", "--log-format", "json"}));
  EXPECT_TRUE(is_broker_command_line({"cordwood", "config/server.properties"}));
  EXPECT_TRUE(is_broker_command_line({"cordwood", "server-start", "server.properties"}));
  EXPECT_TRUE(is_broker_command_line({"cordwood", "broker", "--option-of-a-later-release"}));
  EXPECT_FALSE(is_broker_command_line({"cordwood", "health", "--port", "9093"}));
  EXPECT_FALSE(is_broker_command_line({"cordwood", "kafka-console-consumer.sh", "--topic", "orders"}));
  EXPECT_FALSE(is_broker_command_line({"cordwood", "--help"}));
  EXPECT_FALSE(is_broker_command_line({}));
  EXPECT_FALSE(is_broker_command_line({"cordwood", "topics", "--list"}));
  EXPECT_FALSE(is_broker_command_line({"cordwood", "server-stop"}));
  EXPECT_FALSE(is_broker_command_line({"vim", "broker"}));
}

}  // namespace
}  // namespace cordwood::server::server_commands_test
