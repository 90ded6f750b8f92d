#include "server/settings/broker_settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "io/memory_file_system.h"
#include "server/settings/container_defaults.h"
#include "server/settings/kafka_variables.h"

namespace cordwood::server::broker_settings_test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

class LoadBrokerSettings : public testing::Test {
 protected:
  void write(const io::Path& path, std::string_view text) {
    fs_.create_directories(io::Path(io::parent_of(path))).value();
    io::write_file_atomically(fs_, path, as_bytes(text)).value();
  }
  Result<BrokerSettings> load(const Variables& variables, const RunBroker& command = {}) {
    const auto temporary = needs_temporary_directory(command) ? std::optional<io::Path>("/tmp/new") : std::nullopt;
    return load_broker_settings(command, {fs_, variables}, temporary, logger_);
  }
  broker::Config config(const Variables& variables, const RunBroker& command = {}) {
    return load(variables, command).value().config;
  }
  broker::Config in_container(Variables variables = {}) {
    variables["CORDWOOD_CONTAINER"] = "1";
    return config(variables);
  }

  io::MemFileSystem fs_;
  MemoryLogger logger_;
};

// The expected keys are those that Kafka 4.4.0's KafkaDockerWrapper writes.
TEST(KeyOfVariable, FollowsTheKafkaImage) {
  EXPECT_EQ(key_of_variable("KAFKA_A__B___C____D_____E"), "a_b-c-.d-_e");
  EXPECT_EQ(key_of_variable("KAFKA_KAFKA_METRICS_REPORTERS"), "kafka.metrics.reporters");
  EXPECT_EQ(key_of_variable("KAFKA_lower_Case"), "lower.case");
}

TEST_F(LoadBrokerSettings, RemoteStorageTakesTheAwsVariablesEvenWithAFile) {
  write("/server.properties", "cordwood.remote.storage=file:///other\n");
  const Variables variables{{"AWS_REGION", "eu-west-1"}, {"EDITOR", "vi"}};
  const broker::Config loaded =
      config(variables, {.properties_file = "/server.properties", .remote_storage = "s3://bucket/prefix"});
  EXPECT_EQ(loaded.given.at("cordwood.remote.storage"), "s3://bucket/prefix");
  EXPECT_THAT(loaded.remote_log.environment, ElementsAre(testing::Pair("AWS_REGION", "eu-west-1")));
  EXPECT_TRUE(config(variables).remote_log.environment.empty());
  EXPECT_TRUE(config({{"KAFKA_CORDWOOD_REMOTE_STORAGE", "file:///remote"}}).remote_log.is_enabled);
  EXPECT_THAT(load({}, {.remote_storage = "gs://bucket"}).error().what, HasSubstr("--remote-storage"));
}

TEST_F(LoadBrokerSettings, OneBrokersSettingsWinOverTheCommonOnes) {
  const RunBroker command{
      .overrides = {{"broker.rack", "all"}, {"log.retention.ms", "5"}, {"no.such.thing", "1"}},
      .brokers = 3,
      .broker_overrides = {
          {2, "broker.rack", "a"}, {2, "broker.rack", "${env:RACK}"}, {3, "log.retention.hours", "1"}}};
  const BrokerSettings loaded = load({{"RACK", "b"}}, command).value();
  EXPECT_EQ(loaded.config.rack, "all");
  EXPECT_FALSE(loaded.own_configs.contains(NodeId{1}));
  EXPECT_EQ(loaded.own_configs.at(NodeId{2}).rack, "b");
  EXPECT_EQ(loaded.own_configs.at(NodeId{2}).given.at("log.retention.ms"), "5");
  EXPECT_EQ(loaded.own_configs.at(NodeId{3}).rack, "all");
  EXPECT_FALSE(loaded.own_configs.at(NodeId{3}).given.contains("log.retention.ms"));
  EXPECT_THAT(logger_.lines(), ElementsAre(HasSubstr("no.such.thing")));
}

TEST_F(LoadBrokerSettings, OneBrokersSettingsAreValidated) {
  EXPECT_THAT(load({}, {.brokers = 2, .broker_overrides = {{2, "broker.rak", "a"}}}).error().what,
              HasSubstr("unknown key 'broker.rak' in --broker-override 2; did you mean 'broker.rack'?"));
  EXPECT_THAT(load({}, {.brokers = 2, .broker_overrides = {{1, "message.max.bytes", "x"}}}).error().what,
              HasSubstr("change it in --broker-override 1"));
}

TEST_F(LoadBrokerSettings, UnrelatedVariablesKeepTheDefaults) {
  const broker::Config loaded =
      config({{"KAFKA_PORT", "tcp://x:1"}, {"KAFKA_LOGS_DIRS", "/x"}, {"KAFKA_COMPRESSION_TYPE", "none"}});
  EXPECT_TRUE(loaded.given.empty());
  EXPECT_EQ(loaded.listeners, broker::Config().listeners);
  EXPECT_EQ(loaded.inspector_actions, true);
  EXPECT_TRUE(logger_.contains("KAFKA_LOGS_DIRS is not a broker setting and is ignored; did you mean KAFKA_LOG_DIRS?"));
}

TEST_F(LoadBrokerSettings, OnlyTheEverydayFlagsKeepTheInspectorActionsOn) {
  EXPECT_EQ(config({}, {.data_dir = "d", .port = 1}).inspector_actions, true);
  EXPECT_EQ(config({{"KAFKA_NUM_PARTITIONS", "2"}}).inspector_actions, std::nullopt);
  EXPECT_EQ(config({{"KAFKA_CORDWOOD_INSPECTOR_ACTIONS", "false"}}).inspector_actions, false);
  EXPECT_EQ(in_container().inspector_actions, std::nullopt);
}

TEST_F(LoadBrokerSettings, ListenersFollowTheAdvertisedOnes) {
  const Variables variables = {{"KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://kafka:29092"}, {"KAFKA_LISTENERS", ""}};
  EXPECT_EQ(config(variables).given.at("listeners"), "PLAINTEXT://0.0.0.0:29092");
}

TEST_F(LoadBrokerSettings, ALoopbackAddressIsOpenedToOtherMachinesOnlyInAContainer) {
  const Variables variables = {{"KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://localhost:9092"}};
  EXPECT_EQ(config(variables).given.at("listeners"), "PLAINTEXT://localhost:9092");
  EXPECT_EQ(in_container(variables).given.at("listeners"), "PLAINTEXT://0.0.0.0:9092");
}

TEST_F(LoadBrokerSettings, AnOverrideReplacesTheVariablesOfItsSynonyms) {
  const Variables variables = {{"KAFKA_LOG_DIRS", "/other"},
                               {"KAFKA_LOG_RETENTION_MS", "60000"},
                               {"KAFKA_NODE_ID", "1"},
                               {"KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://kafka:9092"}};
  const RunBroker command{.overrides = {{"log.dir", "/data"},
                                        {"log.retention.hours", "-1"},
                                        {"broker.id", "2"},
                                        {"listeners", "PLAINTEXT://127.0.0.1:9093"}}};
  EXPECT_EQ(config(variables, command).given, config({}, command).given);
}

TEST_F(LoadBrokerSettings, AnotherClusterIdStopsOnlyABrokerThatIsConfiguredByVariables) {
  write("/data/meta.properties", "version=1\nnode.id=1\ncluster.id=mine\n");
  EXPECT_EQ(config({{"CLUSTER_ID", "prod-eu-1"}}, {.data_dir = "/data"}).cluster_id, std::nullopt);
  EXPECT_TRUE(logger_.contains("CLUSTER_ID is ignored, because the data in /data belongs to cluster mine"));
  EXPECT_THAT(load({{"CLUSTER_ID", "prod-eu-1"}, {"KAFKA_LOG_DIRS", "/data"}}).error().what,
              HasSubstr("set CLUSTER_ID=mine"));
}

TEST_F(LoadBrokerSettings, WarnsIfAVariableHidesTheDefaultDirectory) {
  const io::Path usual = broker::Config().log_dirs.front();
  write(io::join(usual, "meta.properties"), "version=1\nnode.id=1\ncluster.id=mine\n");
  EXPECT_THAT(config({{"KAFKA_LOG_DIR", usual}}).log_dirs, ElementsAre(usual));
  EXPECT_THAT(config({{"KAFKA_LOG_DIR", "/logs"}}, {.data_dir = "/data"}).log_dirs, ElementsAre("/data"));
  EXPECT_FALSE(logger_.contains("is not served"));
  EXPECT_THAT(config({{"KAFKA_LOG_DIR", "/logs"}}).log_dirs, ElementsAre("/logs"));
  EXPECT_TRUE(logger_.contains("KAFKA_LOG_DIR selects /logs, so the data in ./cordwood-data is not served"));
}

TEST_F(LoadBrokerSettings, ThePortFlagChangesTheFirstClientListener) {
  write("/s.properties",
        "controller.listener.names=c\nlisteners=C://:1,A://[::1]:2,B://:3\nadvertised.listeners=B://b:3,A://a:2\n"
        "listener.security.protocol.map=A:PLAINTEXT,B:PLAINTEXT,C:PLAINTEXT\n");
  RunBroker command{.properties_file = "/s.properties", .port = 7};
  EXPECT_EQ(config({}, command).given.at("listeners"), "C://:1,A://[::1]:7,B://:3");
  EXPECT_EQ(config({}, command).given.at("advertised.listeners"), "B://b:3,A://a:7");
  command.overrides = {{"advertised.listeners", "A://proxy:443"}};
  EXPECT_EQ(config({}, command).given.at("advertised.listeners"), "A://proxy:443");
}

TEST_F(LoadBrokerSettings, EphemeralReplacesTheDirectoriesOfAFileButNotOfAnOverride) {
  write("/s.properties", "log.dirs=/data\nmetadata.log.dir=/meta\nlisteners=PLAINTEXT://:9092\n");
  RunBroker command{.properties_file = "/s.properties", .ephemeral = true};
  const broker::Config loaded = config({}, command);
  EXPECT_THAT(loaded.log_dirs, ElementsAre("/tmp/new"));
  EXPECT_EQ(loaded.metadata_log_dir, "");
  EXPECT_EQ(loaded.listeners.front().port, 0);
  command.overrides = {{"log.dir", "/kept"}};
  EXPECT_THAT(config({}, command).log_dirs, ElementsAre("/kept"));
}

TEST_F(LoadBrokerSettings, TheContainerReadsTheFallbackFileOnlyWithoutOtherSettings) {
  write(kFallbackPropertiesFile, "num.partitions=2\n");
  EXPECT_EQ(in_container({{"KAFKA_OPTS", "-Dx"}}).num_partitions, 2);
  EXPECT_EQ(in_container({{"KAFKA_NODE_ID", "5"}}).num_partitions, 1);
  write(kMountedPropertiesFile, "num.partitions=3\nnode.id=4\n");
  const broker::Config loaded = in_container({{"KAFKA_NODE_ID", "5"}});
  EXPECT_EQ(loaded.num_partitions, 3);
  EXPECT_EQ(loaded.node_id, NodeId{5});
  EXPECT_EQ(config({}).num_partitions, 1) << "outside the container, neither file is read";
}

TEST_F(LoadBrokerSettings, TheContainerFindsAMountedVolumeAndKeepsItsClusterId) {
  EXPECT_THAT(in_container().log_dirs, ElementsAre("/var/lib/kafka/data"));
  EXPECT_EQ(in_container().cluster_id, kImageClusterId);
  fs_.create_directories("/tmp/kafka-logs").value();
  EXPECT_THAT(in_container().log_dirs, ElementsAre("/tmp/kafka-logs"));
  write("/var/lib/kafka/data/meta.properties", "version=1\nnode.id=1\ncluster.id=mine\n");
  EXPECT_THAT(in_container().log_dirs, ElementsAre("/var/lib/kafka/data"));
  EXPECT_EQ(in_container().cluster_id, std::nullopt);
}

TEST_F(LoadBrokerSettings, AnErrorNamesTheSettingInForce) {
  write("/s.properties", "num.partitions=1\nnum.partitions=0\n");
  RunBroker command{.properties_file = "/s.properties"};
  EXPECT_THAT(load({}, command).error().what, testing::EndsWith("at least 1; change it in /s.properties line 2"));
  command.overrides = {{"num.partitions", "x"}};
  EXPECT_THAT(load({}, command).error().what, testing::EndsWith("; change it in --override"));
  EXPECT_THAT(load({{"KAFKA_LISTENERS", "SSL://"}}).error().what, testing::EndsWith("; change it in KAFKA_LISTENERS"));
  EXPECT_THAT(load({{"KAFKA_LOG_RETENTION_HOURS", "0"}}).error().what,
              testing::EndsWith("in KAFKA_LOG_RETENTION_HOURS"));
  EXPECT_THAT(load({}, {.properties_file = "/absent"}).error().what, HasSubstr("cannot read the properties file"));
}

TEST_F(LoadBrokerSettings, SecretFilesOfTheImageCountOnlyWithASecuredListener) {
  Variables variables = {{"KAFKA_SSL_KEYSTORE_FILENAME", "broker.jks"}, {"KAFKA_SSL_KEY_CREDENTIALS", "key_creds"}};
  EXPECT_TRUE(config(variables).given.empty());
  variables["KAFKA_ADVERTISED_LISTENERS"] = "SSL://localhost:9093";
  EXPECT_THAT(load(variables).error().what, HasSubstr("the file that KAFKA_SSL_KEY_CREDENTIALS names"));
  write("/etc/kafka/secrets/key_creds", "\xEF\xBB\xBFline one\r\n");
  const broker::Config loaded = config(variables);
  EXPECT_EQ(loaded.given.at("ssl.keystore.location"), "/etc/kafka/secrets/broker.jks");
  EXPECT_EQ(loaded.given.at("ssl.key.password"), "line one");
  EXPECT_EQ(config(variables, {.overrides = {{"ssl.key.password", "x"}}}).given.at("ssl.key.password"), "x");
}

TEST_F(LoadBrokerSettings, SecretFilesTakePrecedenceWhereTheScriptOfTheImageReadsThem) {
  Variables variables = {{"KAFKA_LISTENERS", "SSL://:9093"},
                         {"KAFKA_SSL_KEYSTORE_FILENAME", "new.jks"},
                         {"KAFKA_SSL_KEYSTORE_LOCATION", "/stale.jks"},
                         {"KAFKA_SSL_TRUSTSTORE_FILENAME", "trust.jks"},
                         {"KAFKA_SSL_TRUSTSTORE_LOCATION", "/trust.jks"}};
  write("/etc/kafka/secrets/trust.jks", "");
  EXPECT_EQ(in_container(variables).given.at("ssl.keystore.location"), "/stale.jks");
  variables["KAFKA_ADVERTISED_LISTENERS"] = "SSL://localhost:9093";
  EXPECT_EQ(in_container(variables).given.at("ssl.keystore.location"), "/etc/kafka/secrets/new.jks");
  EXPECT_EQ(in_container(variables).given.at("ssl.truststore.location"), "/trust.jks");
  variables["KAFKA_SSL_CLIENT_AUTH"] = "requested";
  EXPECT_EQ(in_container(variables).given.at("ssl.truststore.location"), "/etc/kafka/secrets/trust.jks");
}

TEST_F(LoadBrokerSettings, OnlyATrustStoreThatNothingNeedsMayBeMissing) {
  Variables variables = {{"KAFKA_ADVERTISED_LISTENERS", "SSL://localhost:9093"},
                         {"KAFKA_SSL_TRUSTSTORE_FILENAME", "trust.jks"},
                         {"KAFKA_SSL_TRUSTSTORE_CREDENTIALS", "creds"}};
  EXPECT_FALSE(in_container(variables).given.contains("ssl.truststore.location"));
  variables["KAFKA_LISTENER_NAME_SSL_SSL_CLIENT_AUTH"] = "required";
  EXPECT_THAT(load(variables).error().what, HasSubstr("KAFKA_SSL_TRUSTSTORE_CREDENTIALS"));
  write("/etc/kafka/secrets/creds", "text");
  variables["KAFKA_SSL_TRUSTSTORE_LOCATION"] = "";
  EXPECT_EQ(in_container(variables).given.at("ssl.truststore.location"), "/etc/kafka/secrets/trust.jks");
}

TEST_F(LoadBrokerSettings, TheSecurityVariablesOfAClientChangeNothing) {
  const broker::Config loaded = config({{"KAFKA_SASL_LOGIN_CALLBACK_HANDLER_CLASS", "org.example.Handler"},
                                        {"KAFKA_SSL_KEY_PASSWORD", "a${SECRET}"},
                                        {"KAFKA_OPTS", "-Djava.security.auth.login.config=/absent"}});
  EXPECT_EQ(loaded.inspector_actions, true);
  EXPECT_FALSE(logger_.contains("SECRET"));
}

TEST(ApplyLogLevel, SetsTheMinimumSeverity) {
  MemoryLogger logger;
  apply_log_level({{"KAFKA_LOG4J_ROOT_LOGLEVEL", "loud"}}, logger);
  EXPECT_EQ(logger.minimum(), Severity::info);
  apply_log_level({{"KAFKA_LOG4J_ROOT_LOGLEVEL", "warn"}}, logger);
  EXPECT_EQ(logger.minimum(), Severity::warn);
}

}  // namespace
}  // namespace cordwood::server::broker_settings_test
