package adapter;

import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import kafka.server.SharedServer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.metadata.BrokerState;

/** Takes the place of one BrokerServer, which a test may stop and start again. Thread-safe. */
public final class Broker {
  private static final Map<SharedServer, Broker> BROKERS = new ConcurrentHashMap<>();
  private static final List<BrokerProcess> PROCESSES = new CopyOnWriteArrayList<>();

  private final SharedServer server;
  private final MetadataView metadata;
  private final List<LoginRelay> relays = new CopyOnWriteArrayList<>();
  private volatile Map<String, Integer> ports = Map.of();
  private volatile BrokerProcess process;
  private volatile CompletableFuture<Void> ready = new CompletableFuture<>();

  private Broker(SharedServer server) {
    this.server = server;
    metadata =
        new MetadataView(
            server.brokerConfig(),
            () -> gauge("kafka_server_broker_metadata_metrics_last_applied_record_offset"));
  }

  public static Broker of(SharedServer server) {
    return BROKERS.computeIfAbsent(server, Broker::new);
  }

  public static boolean exists(SharedServer server) {
    return BROKERS.containsKey(server);
  }

  /**
   * Kills the brokers that the test has left running, and returns all processes that it started.
   */
  static List<BrokerProcess> endTest() {
    List<BrokerProcess> started = List.copyOf(PROCESSES);
    PROCESSES.removeAll(started);
    started.forEach(BrokerProcess::kill);
    for (Broker broker : BROKERS.values()) {
      broker.relays.forEach(LoginRelay::close);
      broker.metadata.close();
    }
    BROKERS.clear();
    return started;
  }

  public void start() throws Exception {
    // Until its exec, a new process holds the sockets that other brokers are about to take over.
    synchronized (Broker.class) {
      if (isRunning()) {
        return;
      }
      if (Topology.isSingleNode()
          && BROKERS.keySet().stream().anyMatch(other -> other.nodeId() != server.nodeId())) {
        throw Topology.needController();
      }
      BrokerSettings settings = new BrokerSettings(server);
      relays.addAll(LoginRelay.replacePrincipalBuilder(settings));
      ports = settings.ports;
      ready = new CompletableFuture<>();
      process = new BrokerProcess(settings.values);
      PROCESSES.add(process);
    }
    process.awaitReadyLine();
    ready.complete(null);
  }

  /** Completes when the latest process is ready. A member is then unfenced. */
  CompletableFuture<Void> readiness() {
    return ready;
  }

  public void stop() throws InterruptedException {
    if (process != null) {
      process.stop();
    }
  }

  public void awaitStop() throws InterruptedException {
    if (process != null) {
      process.awaitExit();
    }
  }

  public boolean isRunning() {
    return process != null && process.isAlive();
  }

  public BrokerState state() {
    if (!isRunning()) {
      return BrokerState.NOT_RUNNING;
    }
    return ready.isDone() ? BrokerState.RUNNING : BrokerState.STARTING;
  }

  long gauge(String series) {
    return isRunning() ? process.gauge(series) : -1;
  }

  public int port(ListenerName listener) {
    Integer port = ports.get(listener.value());
    if (port == null) {
      throw new KafkaException("the broker has not opened " + listener);
    }
    return port;
  }

  /** Returns the result of the BrokerServer's accessor with this name and return type. */
  public Object part(String name, Class<?> type) {
    return new BrokerParts(this, server.brokerConfig(), metadata).get(name, type);
  }
}
