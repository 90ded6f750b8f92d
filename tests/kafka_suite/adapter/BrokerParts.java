package adapter;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.File;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Properties;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;
import kafka.cluster.Partition;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.image.TopicImage;
import org.apache.kafka.metadata.PartitionRegistration;
import org.apache.kafka.raft.KafkaRaftClient;
import org.apache.kafka.raft.LeaderAndEpoch;
import scala.Option;
import scala.jdk.javaapi.CollectionConverters;

/**
 * The few Java objects of a broker that tests use to find it, to set it up and to wait for it.
 * Their state comes from Cordwood's files and metrics. Any other object or method fails the test.
 */
record BrokerParts(Broker broker, KafkaConfig config, MetadataView metadata) {
  private static final String LOG_START =
      "kafka_log_log_logstartoffset{topic=\"%s\",partition=\"%d\"}";
  private static final Class<?> LOG =
      Reflection.type("kafka.log.UnifiedLog", "org.apache.kafka.storage.internals.log.UnifiedLog");

  Object get(String name, Class<?> type) {
    StandIn part = new StandIn(type);
    return switch (name) {
      case "metadataCache" -> metadata.follow().cache;
      case "credentialProvider" -> metadata.follow().credentials;
      case "tokenCache" -> metadata.follow().tokens;
      case "loader" ->
          !broker.isRunning()
              ? null
              : part.with("lastAppliedOffset", () -> metadata.image().offset()).build();
      case "raftManager" ->
          part.with(
                  "client",
                  () ->
                      new StandIn(KafkaRaftClient.class)
                          .with("leaderAndEpoch", this::quorumLeader)
                          .build())
              .build();
      case "lifecycleManager" -> part.with("initialUnfenceFuture", broker::readiness).build();
      case "socketServer" ->
          part.with("boundPort", (args, returns) -> broker.port((ListenerName) args[0]))
              .with("config", () -> config)
              .build();
      case "authorizer" -> optional(authorizer(), type);
      case "authorizerPlugin" -> optional(authorizer().map(BrokerParts::plugin), type);
      case "dataPlaneRequestProcessor" -> {
        for (String shared : List.of("metadataCache", "authorizer", "authorizerPlugin")) {
          part.with(shared, (args, returns) -> get(shared, returns));
        }
        yield part.with("brokerId", config::nodeId)
            .with("isConsumerGroupProtocolEnabled", this::hasConsumerProtocol)
            .build();
      }
      case "groupCoordinator" ->
          part.with("groupMetadataTopicConfigs", () -> internalTopic("offsets.topic")).build();
      case "transactionCoordinator" ->
          part.with("transactionStateTopicConfigs", this::transactionTopic)
              .with("transactionTopicConfigs", this::transactionTopic)
              .build();
      case "replicaManager" ->
          part.with(
                  "onlinePartition",
                  (args, returns) -> optional(partition((TopicPartition) args[0]), returns))
              .with("localLog", this::optionalLog)
              .with("getLog", this::optionalLog)
              .with(
                  "localLogOrException",
                  (args, returns) -> log((TopicPartition) args[0]).orElseThrow())
              .with("metadataCache", () -> metadata.follow().cache)
              .with("logManager", (args, returns) -> get("logManager", returns))
              .build();
      case "logManager" ->
          part.with("getLog", this::optionalLog)
              .with(
                  "liveLogDirs",
                  (args, returns) ->
                      returns.isInstance(logDirs())
                          ? logDirs()
                          : CollectionConverters.asScala(logDirs()))
              .build();
      default -> throw StandIn.missing("BrokerServer." + name);
    };
  }

  private LeaderAndEpoch quorumLeader() throws IOException {
    var state =
        new ObjectMapper()
            .readTree(new File(config.metadataLogDir(), "__cluster_metadata-0/quorum-state"));
    int leader = state.get("leaderId").asInt();
    return new LeaderAndEpoch(
        leader < 0 ? OptionalInt.empty() : OptionalInt.of(leader),
        state.get("leaderEpoch").asInt());
  }

  private boolean hasConsumerProtocol() {
    return config.getList("group.coordinator.rebalance.protocols").contains("consumer")
        && metadata.image().features().finalizedVersions().containsKey("group.version");
  }

  private Properties internalTopic(String prefix) {
    Properties topic = new Properties();
    topic.put("cleanup.policy", "compact");
    topic.put("compression.type", "producer");
    topic.put("segment.bytes", config.getInt(prefix + ".segment.bytes").toString());
    return topic;
  }

  private Properties transactionTopic() {
    Properties topic = internalTopic("transaction.state.log");
    topic.put("compression.type", "uncompressed");
    topic.put("min.insync.replicas", config.getInt("transaction.state.log.min.isr").toString());
    return topic;
  }

  private Optional<Object> authorizer() {
    return config.getString("authorizer.class.name").isEmpty()
        ? Optional.empty()
        : Optional.of(new Acls(broker, config, metadata).asAuthorizer());
  }

  private static Object plugin(Object instance) {
    return new StandIn(Reflection.type("org.apache.kafka.common.internals.Plugin"))
        .with("get", () -> instance)
        .build();
  }

  private Optional<Object> partition(TopicPartition id) {
    Supplier<PartitionRegistration> state =
        () -> {
          TopicImage topic = metadata.image().topics().getTopic(id.topic());
          return topic == null ? null : topic.partitions().get(id.partition());
        };
    BooleanSupplier leads = () -> broker.isRunning() && state.get().leader == config.nodeId();
    return log(id)
        .filter(log -> state.get() != null)
        .map(
            log ->
                new StandIn(Partition.class)
                    .with("getLeaderEpoch", () -> state.get().leaderEpoch)
                    .with("leaderReplicaIdOpt", () -> Option.apply(state.get().leader))
                    .with("leaderLogIfLocal", () -> Option.apply(leads.getAsBoolean() ? log : null))
                    .build());
  }

  private Object optionalLog(Object[] args, Class<?> returns) {
    if (args.length > 1 && args[1].equals(true)) {
      throw StandIn.missing("the future log of a partition");
    }
    return optional(log((TopicPartition) args[0]), returns);
  }

  private Optional<Object> log(TopicPartition id) {
    return logDirs().stream()
        .map(parent -> new File(parent, id.toString()))
        .filter(File::exists)
        .findFirst()
        .map(
            directory ->
                new StandIn(LOG)
                    .with("dir", () -> directory)
                    .with("parentDir", directory::getParent)
                    .with("logEndOffset", () -> LogFiles.endOffset(directory.toPath()))
                    .with(
                        "localLogStartOffset", () -> LogFiles.localStartOffset(directory.toPath()))
                    .with("numberOfSegments", () -> LogFiles.segments(directory.toPath()).size())
                    .with(
                        "logStartOffset",
                        () -> broker.gauge(LOG_START.formatted(id.topic(), id.partition())))
                    .build());
  }

  private List<File> logDirs() {
    Object names = config.originals().getOrDefault("log.dirs", config.originals().get("log.dir"));
    return Stream.of(names.toString().split(","))
        .map(name -> new File(name).getAbsoluteFile())
        .toList();
  }

  private static Object optional(Optional<?> value, Class<?> type) {
    return type == Optional.class ? value : Option.apply(value.orElse(null));
  }
}
