package adapter;

import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Set;
import java.util.stream.Stream;
import kafka.server.ControllerServer;
import kafka.server.KafkaConfig;

/**
 * Decides whether a test gets a single Cordwood node, or members under Kafka's controller.
 *
 * <p>A test with one broker gets a single node, unless it asks for a separate controller. If it
 * then uses the controller's objects or adds a broker, {@link Worker} repeats it with Kafka's
 * controller.
 */
public final class Topology {
  private static volatile boolean controllerNeeded;
  private static volatile boolean harnessHasOneBroker;
  private static volatile KafkaConfig replacedController;

  private Topology() {}

  static void beginMethod() {
    controllerNeeded = false;
  }

  static void endTest() {
    harnessHasOneBroker = false;
    replacedController = null;
  }

  static boolean isControllerNeeded() {
    return controllerNeeded;
  }

  /** Returns the error that ends an attempt on a single node. */
  public static Error needController() {
    controllerNeeded = true;
    return StandIn.missing("the controller of a single node");
  }

  public static boolean isSingleNode() {
    return replacedController != null;
  }

  /** Returns the settings of the controller whose work the single node does, or null. */
  static KafkaConfig replacedController() {
    return replacedController;
  }

  /** Looks at a QuorumTestHarness before it starts its controller. */
  public static void choose(Object test) {
    harnessHasOneBroker =
        Reflection.type("kafka.api.IntegrationTestHarness").isInstance(test)
            && Reflection.call(test, "brokerCount").equals(1);
  }

  /** Returns whether a ClusterConfig gets one node with both roles. */
  public static boolean combines(Object cluster) {
    return !controllerNeeded
        && Reflection.call(cluster, "numBrokers").equals(1)
        && Reflection.call(cluster, "numControllers").equals(1)
        && Reflection.call(cluster, "clusterTypes").toString().contains("CO_KRAFT");
  }

  /** Kafka runs each ClusterConfig with combined and with separate roles. This keeps one run. */
  public static Stream<?> oncePerCluster(Stream<?> invocations) {
    Set<Object> seen = Collections.newSetFromMap(new IdentityHashMap<>());
    return invocations.filter(run -> seen.add(Reflection.field(run, "clusterConfig")));
  }

  /** Returns whether Cordwood does the work of this controller, which must then not start. */
  public static boolean replaces(ControllerServer controller) {
    boolean combined = controller.config().getList("process.roles").contains("broker");
    if (combined || (harnessHasOneBroker && !controllerNeeded)) {
      replacedController = controller.config();
      controller.socketServerFirstBoundPortFuture().complete(BrokerSettings.unusedPort());
      return true;
    }
    return false;
  }
}
