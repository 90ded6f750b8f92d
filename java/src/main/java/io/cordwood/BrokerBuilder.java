package io.cordwood;

import static java.util.Objects.requireNonNull;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;

/**
 * The options of a broker or cluster. The broker checks them when it starts, and its messages name
 * them by their flags: {@code --override} for a setting and {@code --topic} for a topic. A builder
 * can build several brokers.
 *
 * @param <B> the type of the builder itself
 */
public abstract class BrokerBuilder<B extends BrokerBuilder<B>> {
  // From the name to the flag's value.
  private final Map<String, String> topics = new LinkedHashMap<>();

  // CordwoodBroker reads these.
  final Map<String, String> settings = new LinkedHashMap<>();
  boolean faults;
  Path from;
  Path dataDir;
  Integer port;
  Duration timeout = Duration.ofSeconds(60);
  Path binary;

  BrokerBuilder() {}

  /**
   * Creates a topic at the start.
   *
   * @param name the topic's name
   * @param partitions the number of its partitions
   * @return this builder
   */
  public B topic(String name, int partitions) {
    return topics(requireNonNull(name, "name") + ":" + partitions);
  }

  /**
   * Creates topics at the start. If a topic is named twice, the last mention counts.
   *
   * @param topics each either {@code NAME:PARTITIONS}, or a name alone for {@code num.partitions}
   * @return this builder
   */
  public B topics(String... topics) {
    for (String topic : topics) {
      this.topics.put(topic.split(":", 2)[0], topic);
    }
    return self();
  }

  /**
   * Sets a broker setting. {@code KAFKA_*} environment variables are ignored.
   *
   * @param key Kafka's name of the setting
   * @param value a string, number or boolean, or a collection of them
   * @return this builder
   */
  public B setting(String key, Object value) {
    settings.put(requireNonNull(key, "key"), settingText(key, value));
    return self();
  }

  /**
   * Sets several broker settings.
   *
   * @param settings keys and values, as for {@link #setting}
   * @return this builder
   */
  public B settings(Map<String, ?> settings) {
    settings.forEach(this::setting);
    return self();
  }

  /**
   * Allows {@link CordwoodBroker#inject}.
   *
   * @return this builder
   */
  public B faults() {
    faults = true;
    return self();
  }

  /**
   * Starts on a private copy of prepared data. Each start makes a new copy, and the original is
   * never changed.
   *
   * @param directory a stopped data directory or a backup
   * @return this builder
   */
  public B from(Path directory) {
    from = directory.toAbsolutePath();
    return self();
  }

  /**
   * Keeps the data in a directory, instead of a temporary one that is removed on stop.
   *
   * @param directory the data directory
   * @return this builder
   */
  public B dataDir(Path directory) {
    dataDir = directory.toAbsolutePath();
    return self();
  }

  /**
   * Listens on a given port instead of a free one. The brokers of a cluster use consecutive ports.
   *
   * @param port the client port on 127.0.0.1
   * @return this builder
   */
  public B port(int port) {
    this.port = port;
    return self();
  }

  /**
   * Limits the wait for the start, for the stop, and for each other operation.
   *
   * @param timeout a positive duration; the default is 60 seconds
   * @return this builder
   */
  public B timeout(Duration timeout) {
    if (timeout.isNegative() || timeout.isZero()) {
      throw new IllegalArgumentException("the timeout must be positive, not " + timeout);
    }
    this.timeout = timeout;
    return self();
  }

  /**
   * Runs another binary than the one in the jar.
   *
   * @param binary the path of a cordwood binary
   * @return this builder
   */
  public B binary(Path binary) {
    this.binary = binary.toAbsolutePath();
    return self();
  }

  /**
   * Builds a broker without starting it.
   *
   * @return the broker
   */
  public CordwoodBroker build() {
    return new CordwoodBroker(this);
  }

  /**
   * Builds a broker and starts it.
   *
   * @return the running broker
   */
  public CordwoodBroker start() {
    return build().start();
  }

  abstract B self();

  List<String> flags() {
    List<String> flags = new ArrayList<>(List.of("--ephemeral"));
    for (String topic : topics.values()) {
      flags.add("--topic=" + topic);
    }
    for (Map.Entry<String, String> setting : settings.entrySet()) {
      flags.add("--override=" + setting.getKey() + "=" + setting.getValue());
    }
    if (faults) {
      flags.add("--faults");
    }
    if (from != null) {
      flags.add("--from=" + from);
    }
    if (dataDir != null) {
      flags.add("--data-dir=" + dataDir);
    }
    return flags;
  }

  static String settingText(String key, Object value) {
    requireNonNull(value, "the setting " + key + " is null; leave it out for the default");
    if (!(value instanceof Collection)) {
      return value.toString();
    }
    StringJoiner items = new StringJoiner(",");
    for (Object item : (Collection<?>) value) {
      items.add(settingText(key, item));
    }
    return items.toString();
  }
}
