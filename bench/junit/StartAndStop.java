import io.cordwood.Cordwood;
import io.cordwood.CordwoodBroker;
import java.io.PrintWriter;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.Test;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.launcher.Launcher;
import org.junit.platform.launcher.TestPlan;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;

/**
 * The Java side of bench/junit.py. Each argument, "cordwood" or "spring", runs one test class.
 *
 * <p>For each, it prints "times" and three durations in nanoseconds: until the test method begins,
 * for the client's request, and until JUnit has finished.
 */
public final class StartAndStop {
  private static final String TOPIC = "orders";
  private static final int PARTITIONS = 3;

  // JUnit runs the tests on the main thread.
  private static long testBegan;
  private static long testEnded;

  private StartAndStop() {}

  @Cordwood(topics = TOPIC + ":" + PARTITIONS)
  static class WithCordwood {
    @Test
    void test(CordwoodBroker broker) throws Exception {
      describeTopic(broker.bootstrapServers());
    }
  }

  @EmbeddedKafka(topics = TOPIC, partitions = PARTITIONS)
  static class WithSpring {
    @Test
    void test(EmbeddedKafkaBroker broker) throws Exception {
      describeTopic(broker.getBrokersAsString());
    }
  }

  static class WithoutBroker {
    @Test
    void test() {}
  }

  private static void describeTopic(String servers) throws Exception {
    testBegan = System.nanoTime();
    try (Admin admin = Admin.create(Map.of("bootstrap.servers", servers))) {
      Assertions.assertEquals(PARTITIONS, partitionCount(admin));
    }
    testEnded = System.nanoTime();
  }

  /** Kafka's broker may learn of a topic a moment after its controller has created it. */
  private static int partitionCount(Admin admin) throws Exception {
    long deadline = System.nanoTime() + TimeUnit.MINUTES.toNanos(1);
    while (true) {
      try {
        return admin
            .describeTopics(List.of(TOPIC))
            .allTopicNames()
            .get()
            .get(TOPIC)
            .partitions()
            .size();
      } catch (ExecutionException e) {
        if (!(e.getCause() instanceof UnknownTopicOrPartitionException)
            || System.nanoTime() > deadline) {
          throw e;
        }
      }
    }
  }

  /** Runs a test class, and returns the three times. Exits if its test does not pass. */
  private static String run(Launcher launcher, Class<?> testClass) {
    TestPlan plan =
        launcher.discover(
            LauncherDiscoveryRequestBuilder.request()
                .selectors(DiscoverySelectors.selectClass(testClass))
                .build());
    SummaryGeneratingListener listener = new SummaryGeneratingListener();
    long began = System.nanoTime();
    launcher.execute(plan, listener);
    long ended = System.nanoTime();
    if (listener.getSummary().getTestsSucceededCount() != 1
        || listener.getSummary().getTotalFailureCount() != 0) {
      listener.getSummary().printFailuresTo(new PrintWriter(System.err, true));
      System.exit(1);
    }
    return "times "
        + (testBegan - began)
        + " "
        + (testEnded - testBegan)
        + " "
        + (ended - testEnded);
  }

  public static void main(String[] sides) {
    Launcher launcher = LauncherFactory.create();
    // Loading JUnit itself is not part of a broker's first start.
    run(launcher, WithoutBroker.class);
    for (String side : sides) {
      System.out.println(
          run(launcher, side.equals("cordwood") ? WithCordwood.class : WithSpring.class));
    }
    System.exit(0); // Kafka can leave threads behind.
  }
}
