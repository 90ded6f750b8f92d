package io.cordwood;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A single-node Kafka-compatible broker in a child process.
 *
 * <pre>{@code
 * try (CordwoodBroker broker = CordwoodBroker.builder().topic("orders", 3).start()) {
 *   properties.put("bootstrap.servers", broker.bootstrapServers());
 * }
 * }</pre>
 *
 * <p>A broker that is not closed runs until the JVM has exited, so a static field can share it
 * between test classes. Its process and its temporary directory then disappear, also after SIGKILL.
 *
 * <p>Any thread may use it. The methods throw {@link CordwoodException} with the broker's own
 * message if it rejects a request, and if it is not running when they need it. Addresses and ids
 * stay available after a stop.
 */
public class CordwoodBroker implements AutoCloseable {
  private static final String INSPECTOR_LISTENER = "cordwood.inspector.listener";

  private final Path binary; // Null for the one in the jar.
  private final List<String> flags;
  private final Map<String, String> settings;
  private final boolean allowsFaults;
  private final boolean copiesData;
  private final boolean keepsData;
  private final Duration timeout;

  // Changed only under this object's lock. Readers do not take it, because a start or stop holds it
  // for long.
  private Integer port;
  private volatile Run run; // From start() to stop().
  private volatile Map<?, ?> ready;
  private volatile List<BrokerProcess> processes = List.of();

  /** A process that has become ready. */
  private static final class Run {
    final BrokerProcess process;
    final ControlClient control;
    final FaultTable faults;

    Run(BrokerProcess process, ControlClient control) {
      this.process = process;
      this.control = control;
      this.faults = new FaultTable(process, control);
    }
  }

  CordwoodBroker(BrokerBuilder<?> builder) {
    binary = builder.binary;
    flags = builder.flags();
    settings = Map.copyOf(builder.settings);
    allowsFaults = builder.faults;
    copiesData = builder.from != null;
    keepsData =
        builder.dataDir != null
            || settings.containsKey("log.dirs")
            || settings.containsKey("log.dir");
    timeout = builder.timeout;
    port = builder.port;
  }

  /**
   * Begins to describe a broker.
   *
   * @return a builder for a broker without topics, on a free port and in a temporary directory
   */
  public static BrokerBuilder<?> builder() {
    return new SingleNodeBuilder();
  }

  /**
   * Unpacks the binary, which also provides Kafka's command-line tools, unless that has been done.
   *
   * @return its path, which is valid until the JVM exits
   */
  public static Path binaryPath() {
    return Workspace.get().binary();
  }

  /**
   * Starts the broker, and returns once its topics exist and it serves requests. A later start uses
   * the same ports.
   *
   * @return this broker
   */
  public synchronized CordwoodBroker start() {
    if (isRunning()) {
      throw new CordwoodException("the broker is already running");
    }
    kill();
    List<String> sameInspector = sameInspectorFlags();
    try {
      launch(sameInspector);
    } catch (CordwoodException e) {
      // Another program may have taken the inspector's port meanwhile, which must not fail a test.
      if (sameInspector.isEmpty() || !e.getMessage().contains("cannot start the inspector")) {
        throw e;
      }
      launch(List.of());
    }
    if (reusesPorts() && !settings.containsKey("advertised.listeners")) {
      port = port();
    }
    return this;
  }

  private List<String> sameInspectorFlags() {
    if (ready == null
        || !reusesPorts()
        || settings.containsKey(INSPECTOR_LISTENER)
        || inspectorUrl().isEmpty()) {
      return List.of();
    }
    String listener =
        "--override=" + INSPECTOR_LISTENER + "=" + inspectorUrl().get().getAuthority();
    // A broker without settings allows actions, and any override would end that.
    return settings.isEmpty()
        ? List.of(listener, "--override=cordwood.inspector.actions=true")
        : List.of(listener);
  }

  private void launch(List<String> moreFlags) {
    List<String> command =
        new ArrayList<>(List.of((binary == null ? binaryPath() : binary).toString(), "broker"));
    command.addAll(flags);
    command.addAll(moreFlags);
    if (port != null) {
      command.add("--port=" + port);
    }
    BrokerProcess process = BrokerProcess.launch(command);
    List<BrokerProcess> all = new ArrayList<>(processes);
    all.add(process);
    processes = all;
    try {
      ready = process.awaitReady(timeout);
      String controlUrl = (String) reported("control_url");
      run =
          new Run(
              process, new ControlClient(controlUrl, (String) reported("control_token"), timeout));
    } finally {
      if (run == null) {
        process.kill();
      }
    }
  }

  /**
   * Stops the broker cleanly and removes its temporary directory. This does nothing if it is not
   * started.
   *
   * @throws CordwoodException after cleaning up, if the broker had crashed or did not stop in time
   */
  public synchronized void stop() {
    if (run != null) {
      endRun().stop(timeout);
    }
  }

  /** Ends the broker with SIGKILL, as in a crash, and removes its temporary directory. */
  public synchronized void kill() {
    if (run != null) {
      endRun().kill();
    }
  }

  private BrokerProcess endRun() {
    Run ending = run;
    run = null;
    ending.faults.finish();
    return ending.process;
  }

  /**
   * Stops the broker and starts it again with the same port and data. This needs {@link
   * BrokerBuilder#dataDir}.
   */
  public synchronized void restart() {
    if (copiesData) {
      throw new CordwoodException(
          "restart() cannot keep the copy of from(); stop() and start() give a fresh copy");
    }
    if (!keepsData) {
      throw new CordwoodException(
          "restart() needs dataDir(), because a temporary directory is removed on stop");
    }
    stop();
    start();
  }

  /** Does the same as {@link #stop}. */
  @Override
  public void close() {
    stop();
  }

  /**
   * Adds a fault rule. This needs {@link BrokerBuilder#faults}.
   *
   * @param rule which requests to mishandle, and how
   * @return a handle that counts the rule's hits and removes it
   */
  public Fault inject(FaultRule rule) {
    return faultTable().add(rule);
  }

  /** Ends all fault rules. */
  public void clearFaults() {
    faultTable().clear();
  }

  private FaultTable faultTable() {
    if (!allowsFaults) {
      throw new CordwoodException(
          "fault injection is off; call faults() on the builder, or use @Cordwood(faults = true)"
              + " for a parameter");
    }
    return running().faults;
  }

  /**
   * Starts a new segment in each partition. Retention deletes whole segments.
   *
   * @param topic the topic
   */
  public void roll(String topic) {
    maintain(topic, "roll", Map.of());
  }

  /**
   * Starts a new segment in one partition.
   *
   * @param topic the topic
   * @param partition the partition
   */
  public void roll(String topic, int partition) {
    maintain(topic, "roll", Map.of("partition", partition));
  }

  /**
   * Deletes the segments that the topic's retention settings allow to be deleted, and returns when
   * that is done.
   *
   * @param topic the topic
   */
  public void applyRetention(String topic) {
    maintain(topic, "retain", Map.of());
  }

  /**
   * Applies retention to one partition.
   *
   * @param topic the topic
   * @param partition the partition
   */
  public void applyRetention(String topic, int partition) {
    maintain(topic, "retain", Map.of("partition", partition));
  }

  /**
   * Rolls and compacts each partition of a compacted topic, and returns when that is done. As in
   * Kafka, a tombstone survives its first compaction.
   *
   * @param topic the topic
   */
  public void compact(String topic) {
    maintain(topic, "compact", Map.of());
  }

  /**
   * Compacts one partition.
   *
   * @param topic the topic
   * @param partition the partition
   */
  public void compact(String topic, int partition) {
    maintain(topic, "compact", Map.of("partition", partition));
  }

  private void maintain(String topic, String action, Map<String, ?> body) {
    String verb = action.equals("retain") ? "apply retention to" : action;
    control()
        .post(
            verb + " " + Json.quote(topic),
            "/topics/" + ControlClient.segment(topic) + "/" + action,
            body);
  }

  /**
   * Checks the broker's process.
   *
   * @return whether it has started and not yet ended
   */
  public boolean isRunning() {
    Run current = run;
    return current != null && current.process.isRunning();
  }

  /**
   * Reads the log, which stays available after a stop.
   *
   * @return everything that the broker has logged, across restarts
   */
  public String log() {
    StringBuilder log = new StringBuilder();
    for (BrokerProcess process : processes) {
      log.append(process.log());
    }
    return log.toString();
  }

  /**
   * Returns the value for a client's {@code bootstrap.servers}.
   *
   * @return an address such as {@code 127.0.0.1:41235}, or several for a cluster
   */
  public String bootstrapServers() {
    return (String) reported("bootstrap_servers");
  }

  /**
   * Returns the client port.
   *
   * @return the port, which is that of broker 1 in a cluster
   */
  public int port() {
    String address = bootstrapServers().split(",")[0];
    return Integer.parseInt(address.substring(address.lastIndexOf(':') + 1));
  }

  /**
   * Returns the address of the web inspector. A later start keeps it if its port is still free.
   *
   * @return the address, or nothing if the inspector is turned off
   */
  public Optional<URI> inspectorUrl() {
    return Optional.ofNullable((String) reported("inspector_url")).map(URI::create);
  }

  /**
   * Returns the token that the inspector requires. A secured broker generates a new one at each
   * start.
   *
   * @return the token, or nothing if none is required
   */
  public Optional<String> inspectorToken() {
    if (inspectorUrl().isEmpty()) {
      return Optional.empty();
    }
    String given = settings.get("cordwood.inspector.token");
    if (given != null) {
      return Optional.of(given);
    }
    String file = (String) reported("inspector_token_file");
    if (file == null) {
      return inspectorUrl()
          .map(URI::getQuery)
          .filter(q -> q.startsWith("token="))
          .map(q -> q.split("=", 2)[1]);
    }
    running(); // The token expires with the process.
    try {
      return Optional.of(Files.readString(Path.of(file)).strip());
    } catch (IOException e) {
      throw new CordwoodException("cannot read the inspector's token: " + e, "", e);
    }
  }

  /**
   * Returns the id of the broker's cluster.
   *
   * @return the id, as clients see it
   */
  public String clusterId() {
    return (String) reported("cluster_id");
  }

  /**
   * Returns the data directory.
   *
   * @return its absolute path
   */
  public Path dataDir() {
    return Path.of((String) reported("data_dir"));
  }

  /**
   * Returns the id of the broker's process.
   *
   * @return the process id
   */
  public long pid() {
    return (Long) reported("pid");
  }

  /**
   * Returns the version of Cordwood.
   *
   * @return the version of the running binary
   */
  public String version() {
    return (String) reported("version");
  }

  @Override
  public String toString() {
    return getClass().getSimpleName()
        + (isRunning() ? " at " + bootstrapServers() : ", not running");
  }

  /** Throws, once, if the process has failed by itself. */
  synchronized void reportCrash() {
    if (!isRunning()) {
      stop();
    }
  }

  boolean reusesPorts() {
    return true;
  }

  ControlClient control() {
    return running().control;
  }

  /** Returns a field of the last ready line, or null if the line lacks it. */
  Object reported(String field) {
    if (ready == null) {
      throw new CordwoodException("the broker has not been started; call start()");
    }
    return ready.get(field);
  }

  private Run running() {
    Run current = run;
    if (current == null || !current.process.isRunning()) {
      throw new CordwoodException("the broker is not running", log(), null);
    }
    return current;
  }

  private static final class SingleNodeBuilder extends BrokerBuilder<SingleNodeBuilder> {
    @Override
    SingleNodeBuilder self() {
      return this;
    }
  }
}
