package io.cordwood;

import static java.util.Objects.requireNonNull;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Describes which requests a broker should mishandle, and how. Pass it to {@link
 * CordwoodBroker#inject}, where the broker checks its names and numbers.
 *
 * <pre>{@code
 * broker.inject(FaultRule.returnError("NOT_LEADER_OR_FOLLOWER").api("Produce").topic("orders").count(2));
 * }</pre>
 *
 * <p>A request must match every filter. A rule applies to one request unless it has a count. Rules
 * are immutable, so each method returns a new one.
 */
public final class FaultRule {
  private final Map<String, Object> fields;

  private FaultRule(Map<String, Object> fields) {
    this.fields = fields;
  }

  /**
   * Responds with an error instead of handling the request.
   *
   * @param error Kafka's name of the error, such as {@code NOT_LEADER_OR_FOLLOWER}
   * @return a rule without filters
   */
  public static FaultRule returnError(String error) {
    return action("error").with("error", requireNonNull(error, "error"));
  }

  /**
   * Waits before handling the request. Removing the rule ends the wait.
   *
   * @param delay the time to wait, in whole milliseconds and at most one hour
   * @return a rule without filters
   */
  public static FaultRule delay(Duration delay) {
    return action("delay").with("delay_ms", MILLISECONDS.convert(delay));
  }

  /**
   * Closes the connection instead of handling the request.
   *
   * @return a rule without filters
   */
  public static FaultRule disconnect() {
    return action("disconnect");
  }

  /**
   * Handles the request but drops its response, so that the client cannot know the outcome.
   *
   * @return a rule without filters
   */
  public static FaultRule dropResponse() {
    return action("drop_response");
  }

  /**
   * Matches only the requests of one API.
   *
   * @param name Kafka's name of the API, such as {@code Produce}
   * @return the narrower rule
   */
  public FaultRule api(String name) {
    return with("api", requireNonNull(name, "name"));
  }

  /**
   * Matches only the requests that name a topic.
   *
   * @param name the topic
   * @return the narrower rule
   */
  public FaultRule topic(String name) {
    return with("topic", requireNonNull(name, "name"));
  }

  /**
   * Matches only the requests that name a partition.
   *
   * @param index the partition
   * @return the narrower rule
   */
  public FaultRule partition(int index) {
    return with("partition", index);
  }

  /**
   * Matches only the requests of one client.
   *
   * @param id the client's {@code client.id}
   * @return the narrower rule
   */
  public FaultRule clientId(String id) {
    return with("client_id", requireNonNull(id, "id"));
  }

  /**
   * Matches only the requests that reach one broker of a cluster.
   *
   * @param id the broker's id
   * @return the narrower rule
   */
  public FaultRule brokerId(int id) {
    return with("broker", id);
  }

  /**
   * Applies the rule to several requests.
   *
   * @param requests the number of requests after which the rule ends
   * @return the rule with that count
   */
  public FaultRule count(int requests) {
    return with("count", requests);
  }

  /**
   * Applies the rule until it is removed.
   *
   * @return the rule without a count
   */
  public FaultRule unlimited() {
    return with("count", null);
  }

  @Override
  public String toString() {
    return Json.object(fields);
  }

  /** Returns the body of the control API's request. */
  Map<String, ?> fields() {
    return fields;
  }

  private static FaultRule action(String name) {
    return new FaultRule(Map.of("action", name));
  }

  private FaultRule with(String field, Object value) {
    Map<String, Object> changed = new LinkedHashMap<>(fields);
    changed.put(field, value);
    return new FaultRule(changed);
  }
}
