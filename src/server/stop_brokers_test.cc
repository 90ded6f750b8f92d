// These tests send no signals. tests/scenarios/test_server_process.py runs the command in a PID namespace.
#include "server/stop_brokers.h"

#include <gtest/gtest.h>

#include "io/memory_file_system.h"

namespace cordwood::server::stop_brokers_test {
namespace {

class NodeIdOfProcess : public ::testing::Test {
 protected:
  NodeIdOfProcess() {
    write("/proc/7/cwd/server.properties", "#node.id=9\r\nnode.id = 2 \r\n");
    write("/proc/7/root/etc/kafka.properties", "broker.id=3\n");
  }
  void write(const io::Path& path, std::string_view text) {
    fs_.create_directories(io::Path(io::parent_of(path))).value();
    io::write_file_atomically(fs_, path, as_bytes(text)).value();
  }
  Result<NodeId> id(const std::vector<std::string>& words) { return node_id_of_process(fs_, "/proc/7", words); }

  io::MemFileSystem fs_;
};

TEST_F(NodeIdOfProcess, ComesFromOverridesThenTheFileThenTheDefault) {
  EXPECT_EQ(id({"cordwood"}).value(), NodeId{1});
  EXPECT_EQ(id({"cordwood", "--override", "node.id=5"}).value(), NodeId{5});
  EXPECT_EQ(id({"cordwood", "broker", "server.properties"}).value(), NodeId{2});
  EXPECT_EQ(id({"cordwood", "server-start", "server.properties", "--override=node.id=4"}).value(), NodeId{4});
  EXPECT_EQ(id({"bin/kafka-server-start.sh", "-daemon", "/etc/kafka.properties"}).value(), NodeId{3});
}

TEST_F(NodeIdOfProcess, ComesFromTheEnvironmentOfThatProcess) {
  const Variables variables = {{"KAFKA_NODE_ID", "6"}, {"ID", "8"}};
  const auto id_with_variables = [&](const std::vector<std::string>& words) {
    return node_id_of_process(fs_, "/proc/7", words, variables).value();
  };
  EXPECT_EQ(id_with_variables({"cordwood", "--port", "9093"}), NodeId{6});
  EXPECT_EQ(id_with_variables({"cordwood", "server.properties"}), NodeId{2});
  EXPECT_EQ(id_with_variables({"cordwood", "--override", "node.id=${env:ID}"}), NodeId{8});
  EXPECT_EQ(id_with_variables({"cordwood", "--override", "node.id=${file:/etc/kafka.properties:broker.id}"}),
            NodeId{3});
}

TEST_F(NodeIdOfProcess, IsNotGuessed) {
  write("/proc/7/root/dev/stdin", "node.id=8\n");
  EXPECT_FALSE(id({"cordwood", "broker", "/dev/stdin"}));
  EXPECT_FALSE(id({"cordwood", "broker", "deleted.properties"}));
  EXPECT_FALSE(id({"cordwood", "broker", "--override", "node.id=two"}));
}

}  // namespace
}  // namespace cordwood::server::stop_brokers_test
