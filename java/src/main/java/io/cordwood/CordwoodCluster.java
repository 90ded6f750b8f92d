package io.cordwood;

import static java.util.Objects.requireNonNull;

import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Several brokers with real replication, in one child process.
 *
 * <p>The brokers' ids start at 1. Topics get up to three replicas unless their creator or a setting
 * says otherwise. Without {@link BrokerBuilder#port}, each {@link #start} picks free ports; {@link
 * #startBroker} always keeps a broker's port.
 */
public final class CordwoodCluster extends CordwoodBroker {
  private CordwoodCluster(Builder builder) {
    super(builder);
  }

  /**
   * Begins to describe a cluster.
   *
   * @return a builder for three brokers without topics, on free ports and in a temporary directory
   */
  public static Builder builder() {
    return new Builder();
  }

  @Override
  public CordwoodCluster start() {
    super.start();
    return this;
  }

  /**
   * Shuts one broker down in a controlled way, and returns when the others have taken over.
   *
   * @param id the broker's id
   */
  public void stopBroker(int id) {
    act(id, "stop");
  }

  /**
   * Stops one broker as in a crash, and returns when the others have taken over.
   *
   * @param id the broker's id
   */
  public void killBroker(int id) {
    act(id, "kill");
  }

  /**
   * Starts a stopped broker. It serves requests when this returns, but may still be catching up.
   *
   * @param id the broker's id
   */
  public void startBroker(int id) {
    act(id, "start");
  }

  private void act(int id, String action) {
    control().post(action + " broker " + id, "/brokers/" + id + "/" + action, Map.of());
  }

  /**
   * Returns the address of each broker.
   *
   * @return the addresses by id
   */
  public Map<Integer, String> addresses() {
    Map<Integer, String> addresses = new TreeMap<>();
    for (Object entry : (List<?>) reported("brokers")) {
      Map<?, ?> broker = (Map<?, ?>) entry;
      addresses.put(((Long) broker.get("id")).intValue(), (String) broker.get("address"));
    }
    return Collections.unmodifiableMap(addresses);
  }

  /** The ports after a free one may be in use, so a later start cannot ask for them. */
  @Override
  boolean reusesPorts() {
    return false;
  }

  /** The options of a cluster. */
  public static final class Builder extends BrokerBuilder<Builder> {
    private final Map<String, String> brokerSettings = new LinkedHashMap<>(); // By "ID:KEY".
    private int brokers = 3;

    private Builder() {}

    /**
     * Sets the size of the cluster.
     *
     * @param count the number of brokers; the default is 3
     * @return this builder
     */
    public Builder brokers(int count) {
      brokers = count;
      return this;
    }

    /**
     * Sets a setting of one broker, such as {@code broker.rack}. It takes precedence over {@link
     * #setting}.
     *
     * @param id the broker's id
     * @param key Kafka's name of the setting
     * @param value a string, number or boolean, or a collection of them
     * @return this builder
     */
    public Builder brokerSetting(int id, String key, Object value) {
      brokerSettings.put(id + ":" + requireNonNull(key, "key"), settingText(key, value));
      return this;
    }

    @Override
    public CordwoodCluster build() {
      return new CordwoodCluster(this);
    }

    @Override
    public CordwoodCluster start() {
      return build().start();
    }

    @Override
    Builder self() {
      return this;
    }

    @Override
    List<String> flags() {
      List<String> flags = super.flags();
      flags.add("--brokers=" + brokers);
      brokerSettings.forEach((key, value) -> flags.add("--broker-override=" + key + "=" + value));
      return flags;
    }
  }
}
