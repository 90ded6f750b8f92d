package io.cordwood;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The fault rules of one run of a broker. The next run uses the same ids for other rules. Any
 * thread may use it.
 */
final class FaultTable {
  // A broker that hangs must not hold up its own kill for long.
  private static final Duration FINISH_TIMEOUT = Duration.ofSeconds(5);

  private final BrokerProcess process;
  private final ControlClient control;
  private boolean hasRules;
  private Map<Object, Long> finalHits; // By id. Null until finish().

  FaultTable(BrokerProcess process, ControlClient control) {
    this.process = process;
    this.control = control;
  }

  synchronized Fault add(FaultRule rule) {
    String added = control.post("add the fault", "/faults", rule.fields());
    hasRules = true;
    return new Fault(this, number(Json.parse(added), "id"), rule);
  }

  synchronized long hits(long id) {
    if (isLive()) {
      return number(Json.parse(control.get("read the fault's hits", "/faults/" + id)), "hits");
    }
    if (finalHits == null || !finalHits.containsKey(id)) {
      throw new CordwoodException(
          "cannot read the fault's hits: the broker ended without reporting them");
    }
    return finalHits.get(id);
  }

  synchronized void remove(long id) {
    if (isLive()) {
      control.post("remove the fault", "/faults/" + id + "/remove", Map.of());
    }
  }

  void clear() {
    control.post("clear the faults", "/faults/clear", Map.of());
  }

  /** Keeps the hits, because the broker is about to end. */
  synchronized void finish() {
    finalHits = new HashMap<>();
    if (!hasRules) {
      return;
    }
    try {
      for (Object rule :
          (List<?>)
              Json.parse(control.withTimeout(FINISH_TIMEOUT).get("list the faults", "/faults"))) {
        finalHits.put(number(rule, "id"), number(rule, "hits"));
      }
    } catch (CordwoodException e) {
      // The broker has crashed or hangs. The stop reports that, and so does hits().
    }
  }

  private boolean isLive() {
    return finalHits == null && process.isRunning();
  }

  private static long number(Object rule, String field) {
    return (Long) ((Map<?, ?>) rule).get(field);
  }
}
