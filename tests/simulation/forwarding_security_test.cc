// Forwarding under a client's principal: ACLs, quotas, SCRAM credentials and delegation tokens.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <variant>

#include "broker/admin/error_responses.h"
#include "broker/role/client_identity.h"
#include "broker/security/acl/standard_authorizer.h"
#include "broker/simulation/owned_frame.h"
#include "cluster_testing.h"
#include "protocol/header.h"
#include "protocol/messages/envelope.h"
#include "protocol/messages/metadata.h"

namespace cordwood::broker::simulation::forwarding_security_test {
namespace {

using namespace protocol;

constexpr std::int8_t kTopic = 2;
constexpr std::int8_t kLiteral = 3;
constexpr std::int8_t kAllow = 3;

// Simulated connections, such as those between the nodes, are anonymous.
const Settings kAuthorizer = {{"authorizer.class.name", std::string(kStandardAuthorizerClass)},
                              {"super.users", "User:ANONYMOUS"}};

Peer user(const std::string& name, const std::string& host = "10.0.0.1") {
  return {.listener_name = "PLAINTEXT",
          .remote_host = host,
          .principal = "User:" + name,
          .security_protocol = SecurityProtocol::ssl};
}

template <class Request>
ByteVector frame_of(const Request& request, std::int16_t version) {
  Encoder encoder(Request::form(version));
  encode_request_header({Request::kApiKey, version, 0, "app"}, encoder);
  encode(request, encoder, version);
  return encoder.take_bytes();
}

template <class Response>
Response decode_with_header(BytesView bytes, std::int16_t version) {
  const bool has_tags = response_header_form(Response::kApiKey, version) == Form::flexible;
  return value_or_throw(decode_reply<Response>({nullptr, bytes.subspan(has_tags ? 5 : 4)}, version)).message;
}

struct RecordingChannel final : ResponseChannel {
  void send(std::uint64_t /*sequence*/, Payload payload) override {
    response = std::get<ByteVector>(payload.pieces.at(0));
  }
  void send_nothing(std::uint64_t /*sequence*/) override {}
  void close(std::uint64_t /*sequence*/, std::string why) override { ADD_FAILURE() << why; }
  void mute(DurationMs duration) override { muted = duration; }

  std::optional<ByteVector> response;
  DurationMs muted{0};
};

class SecuredCluster : public TestCluster {
 public:
  using TestCluster::TestCluster;

  // Hands a request of `peer` to broker 1.
  template <class Response, class Request>
  Response call_as(Peer peer, const Request& request, std::int16_t version = Request::kMaxVersion) {
    const auto channel = std::make_shared<RecordingChannel>();
    peer.loop = &simulation().client_loop();
    peer.loop->post([&] {
      broker(1).handle({.frame = std::make_unique<OwnedFrame>(frame_of(request, version)),
                        .peer = std::make_shared<Peer>(peer),
                        .responder = Responder(channel, 0),
                        .received = scheduler().monotonic()});
    });
    wait_until([&] { return channel->response.has_value(); });
    last_muted = channel->muted;
    return decode_with_header<Response>(channel->response.value(), version);
  }

  void allow(const std::string& name, Operation operation, const std::string& topic, const std::string& host = "*") {
    const CreateAclsRequest request{
        {{kTopic, topic, kLiteral, "User:" + name, host, std::to_underlying(operation), kAllow}}};
    EXPECT_EQ(call<CreateAclsResponse>(2, request)->results.at(0).error_code, ErrorCode::NONE);
    wait_for_metadata();
  }

  DurationMs last_muted{0};
};

CreateTopicsRequest topic_request(const std::string& name) {
  return {.topics = {{.name = name, .num_partitions = 1, .replication_factor = 1}}};
}

AlterClientQuotasRequest mutation_quota_of(const std::string& entity_type, const std::string& name) {
  return {.entries = {{{{entity_type, name}}, {{"controller_mutation_rate", 0.01, false}}}}};
}

// Only the controller has an authorizer, so each verdict shows what the Envelope carried.
TEST(SecureForwarding, TheControllerJudgesTheClientsPrincipalAndAddress) {
  SecuredCluster cluster({.node_settings = {{kControllerId, kAuthorizer}}});
  cluster.allow("alice", Operation::create, "v4", "10.0.0.1");
  cluster.allow("alice", Operation::create, "v6", "2001:db8:0:0:0:0:0:1");
  const auto create = [&](const Peer& peer, const std::string& name) {
    return cluster.call_as<CreateTopicsResponse>(peer, topic_request(name)).topics.at(0);
  };
  EXPECT_EQ(create(user("bob"), "v4").error_code, ErrorCode::TOPIC_AUTHORIZATION_FAILED);
  EXPECT_EQ(create(user("alice", "10.0.0.2"), "v4").error_code, ErrorCode::TOPIC_AUTHORIZATION_FAILED);
  EXPECT_EQ(create(user("alice", "2001:db8::1"), "v6").error_code, ErrorCode::NONE);
  const CreateTopicsResponse::Topic created = create(user("alice"), "v4");
  EXPECT_EQ(created.error_code, ErrorCode::NONE);
  EXPECT_EQ(created.topic_config_error_code, ErrorCode::TOPIC_AUTHORIZATION_FAILED);
}

void expect_all_changes_denied(SecuredCluster& cluster) {
  cluster.create_topic("t", {{1, 2}});
  const Offset end = cluster.image()->next_offset;
  const auto call = [&](const auto& request) {
    return cluster.call_as<decltype(error_response(request, {}))>(user("bob"), request);
  };
  constexpr ErrorCode kOnTopic = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
  constexpr ErrorCode kOnCluster = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
  EXPECT_EQ(call(topic_request("new")).topics.at(0).error_code, kOnTopic);
  const auto deleted = call(DeleteTopicsRequest{.topics = {{{}, cluster.image()->topic("t")->id}}, .timeout_ms = 1});
  EXPECT_EQ(deleted.responses.at(0).error_code, kOnTopic);
  EXPECT_EQ(deleted.responses.at(0).name, std::nullopt);
  EXPECT_EQ(call(CreatePartitionsRequest{.topics = {{"t", 2}}, .timeout_ms = 1}).results.at(0).error_code, kOnTopic);
  EXPECT_EQ(call(AlterConfigsRequest{{{kTopic, "t", {{"retention.ms", "1"}}}}}).responses.at(0).error_code, kOnTopic);
  EXPECT_EQ(
      call(IncrementalAlterConfigsRequest{{{kTopic, "t", {{"retention.ms", 0, "1"}}}}}).responses.at(0).error_code,
      kOnTopic);
  EXPECT_EQ(call(CreateAclsRequest{{{kTopic, "t", kLiteral, "User:bob", "*", 2, kAllow}}}).results.at(0).error_code,
            kOnCluster);
  EXPECT_EQ(call(DeleteAclsRequest{{{1, {}, 1, {}, {}, 1, 1}}}).filter_results.at(0).error_code, kOnCluster);
  EXPECT_EQ(call(mutation_quota_of("user", "alice")).entries.at(0).error_code, kOnCluster);
  EXPECT_EQ(call(AlterUserScramCredentialsRequest{.deletions = {{"admin", 1}}}).results.at(0).error_code, kOnCluster);
  EXPECT_EQ(call(ElectLeadersRequest{}).error_code, kOnCluster);
  EXPECT_EQ(call(AlterPartitionReassignmentsRequest{}).error_code, kOnCluster);
  EXPECT_EQ(call(ListPartitionReassignmentsRequest{}).error_code, kOnCluster);
  EXPECT_EQ(call(DescribeQuorumRequest{}).error_code, kOnCluster);
  EXPECT_EQ(call(UpdateFeaturesRequest{}).error_code, kOnCluster);
  EXPECT_EQ(call(UnregisterBrokerRequest{2}).error_code, kOnCluster);
  EXPECT_EQ(call(CreateDelegationTokenRequest{"User", "admin"}).error_code,
            ErrorCode::DELEGATION_TOKEN_AUTHORIZATION_FAILED);
  EXPECT_EQ(cluster.image()->next_offset, end);
}

TEST(SecureForwarding, TheControllersAuthorizerCoversEveryApi) {
  SecuredCluster cluster({.node_settings = {{kControllerId, kAuthorizer}}});
  expect_all_changes_denied(cluster);
}

TEST(SecureForwarding, TheBrokersAuthorizerCoversEveryApi) {
  SecuredCluster cluster({.node_settings = {{1, kAuthorizer}}});
  expect_all_changes_denied(cluster);
}

TEST(SecureForwarding, AclsNeedAnAuthorizerOnTheController) {
  TestCluster cluster;
  const CreateAclsRequest request{{{kTopic, "t", kLiteral, "User:bob", "*", 2, kAllow}}};
  EXPECT_EQ(cluster.call<CreateAclsResponse>(1, request)->results.at(0).error_code, ErrorCode::SECURITY_DISABLED);
}

TEST(SecureForwarding, TheMutationQuotaMutesTheClient) {
  SecuredCluster cluster;
  cluster.call<AlterClientQuotasResponse>(2, mutation_quota_of("user", "alice"));
  EXPECT_EQ(cluster.call_as<CreateTopicsResponse>(user("alice"), topic_request("a")).throttle_time_ms, 0);
  const auto rejected = cluster.call_as<CreateTopicsResponse>(user("alice"), topic_request("b"));
  EXPECT_EQ(rejected.topics.at(0).error_code, ErrorCode::THROTTLING_QUOTA_EXCEEDED);
  EXPECT_GT(rejected.throttle_time_ms, 60'000);
  EXPECT_EQ(cluster.last_muted.value, rejected.throttle_time_ms);
  EXPECT_EQ(cluster.call_as<CreateTopicsResponse>(user("bob"), topic_request("b")).topics.at(0).error_code,
            ErrorCode::NONE);
}

TEST(SecureForwarding, AutomaticCreationCarriesThePrincipalAndTheClientId) {
  SecuredCluster cluster({.node_settings = {{kControllerId, kAuthorizer}}});
  cluster.allow("alice", Operation::create, "*");
  cluster.call<AlterClientQuotasResponse>(2, mutation_quota_of("client-id", "app"));
  const auto creates = [&](const std::string& name, const std::string& topic) {
    MetadataRequest request;
    request.topics = {{{}, topic}};
    cluster.call_as<MetadataResponse>(user(name), request);
    cluster.run_for({1'000});
    return cluster.image()->topic(topic) != nullptr;
  };
  EXPECT_FALSE(creates("bob", "denied"));
  EXPECT_TRUE(creates("alice", "first"));
  EXPECT_FALSE(creates("alice", "throttled"));
}

TEST(SecureForwarding, TheControllerIssuesAndRemovesTokens) {
  SecuredCluster cluster({.settings = {{"delegation.token.secret.key", "simulated"},
                                       {"delegation.token.expiry.time.ms", "5000"},
                                       {"delegation.token.expiry.check.interval.ms", "1000"}}});
  const auto token = cluster.call_as<CreateDelegationTokenResponse>(user("alice"), CreateDelegationTokenRequest{});
  EXPECT_EQ(token.principal_name, "alice");
  const RenewDelegationTokenRequest renewal{token.hmac, -1};
  EXPECT_EQ(cluster.call_as<RenewDelegationTokenResponse>(user("alice"), renewal).error_code, ErrorCode::NONE);
  EXPECT_EQ(cluster.call_as<RenewDelegationTokenResponse>(user("bob"), renewal).error_code,
            ErrorCode::DELEGATION_TOKEN_OWNER_MISMATCH);

  // A broker rejects this itself, but the controller does not rely on that.
  Peer with_token = user("alice");
  with_token.is_token_authenticated = true;
  const auto envelope = cluster.call<EnvelopeResponse>(
      kControllerId, EnvelopeRequest{frame_of(renewal, 2), encode_forwarded_principal(with_token), ByteVector(4)});
  EXPECT_EQ(decode_with_header<RenewDelegationTokenResponse>(envelope->response_data.value(), 2).error_code,
            ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);

  EXPECT_EQ(cluster.image()->tokens.size(), 1);
  cluster.run_for({7'000});
  EXPECT_TRUE(cluster.image()->tokens.empty());
}

TEST(SecureForwarding, EveryTruncatedPrincipalIsRejected) {
  const ByteVector bytes = encode_forwarded_principal(user("CN=a:b"));
  EXPECT_EQ(decode_forwarded_principal(bytes).value().principal, "User:CN=a:b");
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(decode_forwarded_principal(BytesView(bytes).first(size)).has_value()) << size;
  }
}

TEST(SecureForwarding, TheControllerServesOnlyBrokers) {
  const Settings closed = {kAuthorizer.front()};
  TestCluster cluster({.node_settings = {{kControllerId, closed}}}, TestCluster::Start::none);
  cluster.start(kControllerId);
  const EnvelopeRequest envelope{frame_of(topic_request("t"), 7), encode_forwarded_principal(user("admin")),
                                 ByteVector(4)};
  EXPECT_FALSE(cluster.send<EnvelopeResponse>(kControllerId, envelope).outcome().has_value());
  EXPECT_EQ(cluster.journal().count("serves only brokers"), 1);
}

}  // namespace
}  // namespace cordwood::broker::simulation::forwarding_security_test
