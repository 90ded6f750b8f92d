package io.cordwood;

import java.util.Collection;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.opentest4j.TestAbortedException;

/**
 * Adds the logs of brokers to a test's failure, as suppressed exceptions.
 *
 * <p>Build tools and IDEs print those with the stack trace, also when tests run in parallel. They
 * would drop a report entry, and might mix up the standard streams of several tests.
 */
final class FailureReport {
  private static final int MAX_LOG_LINES = 200;

  private FailureReport() {}

  /**
   * Runs an action on every broker, and adds their logs to the test's failure, which may be null.
   * If an action fails, the first such exception is thrown at the end.
   */
  static void forEach(
      Collection<CordwoodBroker> brokers, Throwable testFailure, Consumer<CordwoodBroker> action) {
    CordwoodException first = null;
    for (CordwoodBroker broker : brokers) {
      try {
        action.accept(broker);
        addLog(testFailure, broker);
      } catch (CordwoodException e) {
        addLog(e, broker);
        if (first == null) {
          first = e;
        } else {
          first.addSuppressed(e);
        }
      }
    }
    if (first != null) {
      throw first;
    }
  }

  /** Does nothing if there is no failure, or only a failed assumption. */
  static void addLog(Throwable failure, CordwoodBroker broker) {
    if (failure != null && !(failure instanceof TestAbortedException)) {
      failure.addSuppressed(new BrokerLog(broker + "\n" + tail(broker.log())));
    }
  }

  private static String tail(String log) {
    List<String> lines = log.lines().collect(Collectors.toList());
    if (lines.isEmpty()) {
      return "(the broker has logged nothing)";
    }
    int omitted = Math.max(0, lines.size() - MAX_LOG_LINES);
    String note = omitted == 0 ? "" : "(" + omitted + " earlier lines are omitted)\n";
    return note + String.join("\n", lines.subList(omitted, lines.size()));
  }

  /** Carries only a text, without a stack trace. */
  private static final class BrokerLog extends Exception {
    private static final long serialVersionUID = 1;

    BrokerLog(String text) {
      super("the log of " + text, null, false, false);
    }
  }
}
