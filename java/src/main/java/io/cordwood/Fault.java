package io.cordwood;

/** A rule that {@link CordwoodBroker#inject} has added to a broker. Any thread may use it. */
public final class Fault implements AutoCloseable {
  private final FaultTable table;
  private final long id;
  private final FaultRule rule;

  Fault(FaultTable table, long id, FaultRule rule) {
    this.table = table;
    this.id = id;
    this.rule = rule;
  }

  /**
   * Counts the requests to which the rule has applied. This also works after the rule has ended or
   * the broker was stopped.
   *
   * @return the number of requests so far
   * @throws CordwoodException if the broker has crashed
   */
  public long hits() {
    return table.hits(id);
  }

  /** Ends the rule. This does nothing if the rule or the broker has ended. */
  public void remove() {
    table.remove(id);
  }

  /** Does the same as {@link #remove}. */
  @Override
  public void close() {
    remove();
  }

  @Override
  public String toString() {
    return "Fault " + id + " " + rule;
  }
}
