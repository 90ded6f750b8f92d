// A broker's parts follow the metadata by deltas. These tests compare them with what a whole image says.
#include <gtest/gtest.h>

#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/broker_testing.h"
#include "broker/configs/topic_configs.h"
#include "broker/metadata/controller/controller.h"
#include "broker/metadata/random_records_testing.h"
#include "broker/replication/partition_table.h"
#include "broker/security/acl/acl_index.h"
#include "broker/security/acl/standard_authorizer.h"
#include "broker/security/quotas/client_quotas.h"
#include "broker/security/security.h"

namespace cordwood::broker::image_listeners_test {
namespace {

using metadata::Image;

Config with_authorizer() {
  Config config = TestBroker::test_config();
  config.given["authorizer.class.name"] = kStandardAuthorizerClass;
  config.given["super.users"] = "User:ANONYMOUS";
  return config;
}

void submit_random_change(Broker& broker, metadata::RandomRecords& random) {
  broker.controller().submit([&random](const Image& image) {
    return metadata::Controller::Decision{random.operation(image),
                                          [](const auto& outcome) { EXPECT_TRUE(outcome.has_value()); }};
  });
}

void expect_partitions_of(const Image& image, Broker& broker) {
  std::size_t replicas = 0;
  for (const auto& [name, topic] : image.topics) {
    const DurationMs retention = configs::make_log_config(broker.config(), image, name).retention_ms;
    for (const auto& [id, state] : topic->partitions) {
      if (state.replicas.front() != broker.config().node_id) continue;
      ++replicas;
      const std::shared_ptr<Partition> partition = broker.partitions().find(topic->id, id);
      ASSERT_NE(partition, nullptr);
      EXPECT_EQ(partition->leadership().leader, state.leader);
      EXPECT_EQ(partition->leadership().leader_epoch, state.leader_epoch);
      EXPECT_EQ(partition->log()->config().retention_ms, retention);
    }
  }
  EXPECT_EQ(broker.partitions().all().size(), replicas);
}

void expect_acls_of(const Image& image, Broker& broker, const std::string& principal, const std::string& host) {
  auto peer = std::make_shared<protocol::Peer>();
  peer->principal = principal;
  peer->remote_host = host;
  protocol::Request request;
  request.peer = std::move(peer);
  const Exchange exchange(std::move(request), {}, {});
  const AclIndex fresh(image.acls);
  for (const char* topic : {"t0", "t1", "t2", "t3x"}) {
    const Verdict verdict =
        broker.security().authorizer()->authorize_quietly(exchange, Operation::read, Resource::topic, topic);
    EXPECT_EQ(verdict == Verdict::allowed, fresh.decide({principal, host}, topic).is_allowed);
  }
}

TEST(ImageListeners, AgreeWithTheImageAfterRandomChanges) {
  TestBroker broker(with_authorizer());
  metadata::RandomRecords random(1, 5);
  for (int step = 0; step < 100 && !HasFailure(); ++step) {
    SCOPED_TRACE(testing::Message() << "step " << step);
    for (int i = 0; i <= step % 3; ++i) submit_random_change(*broker, random);
    broker->controller().wait_until_idle();
    const std::shared_ptr<const Image> image = broker->image();
    expect_partitions_of(*image, *broker);
    for (const std::string user : {"0", "1", "2", "3"}) {
      for (const std::string host : {"0", "1", "2", "3"})
        expect_acls_of(*image, *broker, "User:" + user, "10.0.0." + host);
      EXPECT_EQ(broker->security().quotas().mutation_quota("User:" + user, "client", 19, 7) != nullptr,
                image->quotas.contains(metadata::QuotaEntity{{{"user", user}}}));
    }
    EXPECT_EQ(broker->security().quotas().needs_meter(), !image->quotas.empty());
  }
}

TEST(ImageListeners, HoldNoImageThatWouldForceACopy) {
  // A reused image keeps the capacity of its vectors, and a copy does not.
  constexpr std::size_t kMark = 100;
  int copies = 0;
  TestBroker broker(with_authorizer());
  broker->controller().add_listener([&](const Image&, const std::shared_ptr<const Image>& after) {
    if (after->voters.capacity() < kMark) ++copies;
    const_cast<Image&>(*after).voters.reserve(kMark);
  });
  for (int i = 0; i < 20; ++i) {
    broker.create_topic("t" + std::to_string(i));
    broker->controller().wait_until_idle();
  }
  EXPECT_EQ(copies, 2);
}

}  // namespace
}  // namespace cordwood::broker::image_listeners_test
