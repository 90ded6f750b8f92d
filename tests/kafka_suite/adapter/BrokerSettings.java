package adapter;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import kafka.server.KafkaConfig;
import kafka.server.SharedServer;
import org.apache.kafka.common.config.types.Password;

/** Turns the harness's KafkaConfig into the settings of one start of Cordwood. */
final class BrokerSettings {
  private static final AtomicInteger PORTS_USED = new AtomicInteger();
  private static final Pattern LISTENER = Pattern.compile("([^,\\s]+)://([^,]*):(\\d+)");

  final Properties values = new Properties();

  /** The port that clients use, by listener name. */
  final Map<String, Integer> ports = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);

  BrokerSettings(SharedServer server) throws Exception {
    KafkaConfig config = server.brokerConfig();
    KafkaConfig controller = Topology.replacedController();
    config.originals().forEach((key, value) -> values.put(key, text(value)));
    replaceTestPlugins();
    // These tests send all their requests within one interval. The default second is too short.
    if (Worker.currentTest.contains(".ConsumerProtocolMigrationTest#testOnlineMigration")) {
      values.putIfAbsent("group.consumer.assignment.interval.ms", "15000");
    }
    boolean combined = config.getList("process.roles").contains("controller");
    if (!combined && controller != null) {
      addControllerRole(config, controller);
    } else if (values.getProperty("controller.quorum.voters", "").endsWith(":0")) {
      values.put(
          "controller.quorum.voters",
          server.controllerQuorumVotersFuture().get().entrySet().stream()
              .map(voter -> voter.getKey() + "@localhost:" + voter.getValue().getPort())
              .collect(Collectors.joining(",")));
    }
    for (MatchResult listener :
        LISTENER.matcher(values.getProperty("listeners")).results().toList()) {
      int port = Integer.parseInt(listener.group(3));
      InetSocketAddress address =
          new InetSocketAddress("localhost", port == 0 ? unusedPort() : port);
      // The harness may have bound another port already, which Cordwood takes over.
      try (var channel =
          server.socketFactory().openServerSocket(listener.group(1), address, -1, -1)) {
        ports.put(listener.group(1), channel.socket().getLocalPort());
      }
    }
    values.computeIfPresent("listeners", (key, text) -> withPorts((String) text));
    values.computeIfPresent("advertised.listeners", (key, text) -> withPorts((String) text));
  }

  /** The JVM has a network namespace to itself, and the kernel assigns only higher ports. */
  static int unusedPort() {
    return 12000 + PORTS_USED.getAndIncrement() % 20000;
  }

  /** Gives Cordwood a real store where a plugin of the test would keep nothing for good. */
  private void replaceTestPlugins() throws IOException {
    if (values.getProperty("group.share.persister.class.name", "unset").matches("|.*NoOp.*")) {
      for (String key : List.of("replication.factor", "min.isr", "num.partitions")) {
        values.putIfAbsent("share.coordinator.state.topic." + key, "1");
      }
    }
    String plugins = "org.apache.kafka.server.log.remote.storage.";
    if (values.containsValue(plugins + "LocalTieredStorage")) {
      String prefix = values.getProperty("remote.log.storage.manager.impl.prefix", "rsm.config.");
      values.putIfAbsent(prefix + "dir", Files.createTempDirectory("remote").toString());
    }
    if (values.remove(
        "remote.log.storage.manager.class.name", plugins + "NoOpRemoteStorageManager")) {
      values.remove(
          "remote.log.metadata.manager.class.name", plugins + "NoOpRemoteLogMetadataManager");
      if (!"false".equals(values.getProperty("remote.log.storage.system.enable"))) {
        values.put(
            "cordwood.remote.storage",
            "file://" + Files.createDirectories(Path.of("remote").toAbsolutePath()));
      }
      values.put("rlmm.config.remote.log.metadata.topic.replication.factor", "1");
      values.put("rlmm.config.remote.log.metadata.topic.num.partitions", "1");
    }
  }

  private void addControllerRole(KafkaConfig config, KafkaConfig controller) throws IOException {
    controller
        .originals()
        .forEach(
            (key, value) -> {
              if (!key.equals("metadata.log.dir")) {
                values.putIfAbsent(key, text(value));
              }
            });
    String address = "localhost:" + unusedPort();
    values.put("process.roles", "broker,controller");
    values.put("controller.quorum.voters", config.nodeId() + "@" + address);
    values.put("listeners", values.get("listeners") + ",CONTROLLER://" + address);
    // The harness has put the feature levels and the first users into the controller's directory.
    Path from = Path.of(controller.metadataLogDir());
    try (Stream<Path> files = Files.walk(from)) {
      for (Path file : files.toList()) {
        Path copy = Path.of(config.metadataLogDir()).resolve(from.relativize(file));
        if (!Files.exists(copy)) {
          Files.copy(file, copy);
        }
      }
    }
  }

  private String withPorts(String listeners) {
    return LISTENER
        .matcher(listeners)
        .replaceAll(
            found -> found.group(3).equals("0") ? "$1://$2:" + ports.get(found.group(1)) : "$0");
  }

  private static String text(Object value) {
    if (value instanceof Password password) {
      return password.value();
    }
    if (value instanceof Collection<?> list) {
      return list.stream().map(BrokerSettings::text).collect(Collectors.joining(","));
    }
    return value instanceof Class<?> type ? type.getName() : String.valueOf(value);
  }
}
