package io.cordwood;

import static io.cordwood.Testing.assertContains;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Disabled;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;
import org.junit.platform.launcher.listeners.TestExecutionSummary;

/** Runs the static classes below as tests, in parallel, and checks their outcomes. */
class ExtensionTest {
  private static final Set<CordwoodBroker> SEEN = ConcurrentHashMap.newKeySet();

  /** Returns the stack traces of the failures, by the names of their tests. */
  private static Map<String, String> run(Class<?> tests, int expectedSuccesses) {
    SEEN.clear();
    SummaryGeneratingListener listener = new SummaryGeneratingListener();
    LauncherFactory.create()
        .execute(
            LauncherDiscoveryRequestBuilder.request()
                .selectors(DiscoverySelectors.selectClass(tests))
                .configurationParameter("junit.jupiter.execution.parallel.enabled", "true")
                .configurationParameter(
                    "junit.jupiter.execution.parallel.mode.default", "concurrent")
                .configurationParameter("junit.jupiter.execution.parallel.config.strategy", "fixed")
                .configurationParameter(
                    "junit.jupiter.execution.parallel.config.fixed.parallelism", "4")
                .build(),
            listener);
    Map<String, String> failures =
        listener.getSummary().getFailures().stream()
            .collect(Collectors.toMap(ExtensionTest::name, ExtensionTest::stackTrace));
    assertEquals(
        expectedSuccesses, listener.getSummary().getTestsSucceededCount(), failures::toString);
    SEEN.forEach(broker -> assertFalse(broker.isRunning()));
    return failures;
  }

  private static String name(TestExecutionSummary.Failure failure) {
    return failure.getTestIdentifier().getDisplayName().replaceAll(".*\\$|\\(.*", "");
  }

  private static String stackTrace(TestExecutionSummary.Failure failure) {
    StringWriter text = new StringWriter();
    failure.getException().printStackTrace(new PrintWriter(text));
    return text.toString();
  }

  private static void assertPartitions(CordwoodBroker broker, String... expected) {
    String[] names = broker.dataDir().toFile().list((parent, name) -> name.matches("[a-z]+-\\d"));
    Arrays.sort(names);
    assertEquals(List.of(expected), List.of(names));
  }

  @Cordwood
  static class PerTest {
    private final CordwoodBroker broker;

    PerTest(CordwoodBroker broker) {
      this.broker = broker;
      assertTrue(SEEN.add(broker));
    }

    @BeforeEach
    @AfterEach
    void around(CordwoodBroker same) {
      assertSame(broker, same);
      assertTrue(same.isRunning());
    }

    @RepeatedTest(6)
    void test(CordwoodBroker same) {
      assertSame(broker, same);
    }

    @Test
    @Disabled
    void disabled() {}

    @Nested
    class Inner {
      Inner(CordwoodBroker same) {
        assertSame(broker, same);
      }

      @Test
      void test(CordwoodBroker same) {
        assertSame(broker, same);
      }
    }
  }

  @Test
  void eachTestHasItsOwnBroker() {
    assertEquals(Map.of(), run(PerTest.class, 7));
  }

  @Cordwood(perClass = true, topics = "outer")
  abstract static class Base {}

  static class PerClass extends Base {
    private static CordwoodBroker shared;

    PerClass(CordwoodBroker broker) {
      SEEN.add(broker);
    }

    @BeforeAll
    static void before(CordwoodBroker broker) {
      shared = broker;
    }

    @AfterAll
    static void after(CordwoodBroker broker) {
      assertSame(shared, broker);
      assertTrue(broker.isRunning());
    }

    @RepeatedTest(4)
    void test(CordwoodBroker broker) {
      assertSame(shared, broker);
    }

    @Nested
    class Inner {
      @Test
      void test(CordwoodBroker broker) {
        assertSame(shared, broker);
        assertPartitions(broker, "outer-0");
      }
    }
  }

  @Test
  void aClassSharesItsBroker() {
    assertEquals(Map.of(), run(PerClass.class, 5));
    assertEquals(1, SEEN.size());
  }

  @Cordwood(topics = "outer:3", settings = "num.partitions=3", perClass = true)
  static class Configured {
    @Test
    @Cordwood(brokers = 2)
    void cluster(CordwoodBroker broker, CordwoodCluster cluster) {
      SEEN.add(broker);
      assertSame(broker, cluster);
      assertEquals(Set.of(1, 2), cluster.addresses().keySet());
    }

    @Nested
    @Cordwood(topics = "inner")
    class Inner {
      @Test
      @Cordwood(topics = "outer:1", settings = "num.partitions=2")
      void test(CordwoodBroker broker, CordwoodCluster cluster) {
        SEEN.addAll(List.of(broker, cluster));
        assertNotSame(broker, cluster);
        assertPartitions(broker, "inner-0", "inner-1", "outer-0");
      }
    }
  }

  @Test
  void annotationsAddUpAndTheClosestWins() {
    assertEquals(Map.of(), run(Configured.class, 2));
  }

  @ExtendWith(CordwoodExtension.class)
  static class Failing {
    @Test
    void test(CordwoodBroker broker) throws Exception {
      String lines = "early\n" + "middle\n".repeat(199) + "late\n";
      Files.writeString(broker.dataDir().resolveSibling("log"), lines);
      fail("on purpose");
    }

    @Test
    void crash(CordwoodBroker broker) throws Exception {
      Testing.crash(broker);
    }

    @TestFactory
    DynamicTest factory(CordwoodBroker broker) {
      return DynamicTest.dynamicTest("dynamic", () -> fail("on purpose"));
    }

    @Test
    @Cordwood(settings = "num.partition=1")
    void cannotStart(CordwoodBroker broker) {}

    @Test
    @Cordwood(settings = "num.partition=1")
    void startsNothing() {}

    @Test
    @Cordwood(settings = "password secret")
    void malformed(CordwoodBroker broker) {}

    @Test
    @Cordwood(from = "no-such-directory")
    void missingData(CordwoodBroker broker) {}

    @Test
    @Cordwood(perClass = true)
    void misplaced(CordwoodBroker broker) {}

    @Nested
    class Inner {
      @BeforeEach
      void before(CordwoodBroker broker) {
        fail("on purpose");
      }

      @Test
      void setUp() {}
    }

    @Nested
    class WithConstructor {
      WithConstructor(CordwoodBroker broker) {
        SEEN.add(broker);
        fail("on purpose");
      }

      @Test
      void constructor() {}
    }

    @Nested
    @TestInstance(TestInstance.Lifecycle.PER_CLASS)
    class Outliving {
      @BeforeAll
      void before(CordwoodBroker broker) {}

      @Test
      void neverRuns() {}
    }
  }

  @Test
  void aFailureShowsTheLogOrTheReason() {
    Map<String, String> failures = run(Failing.class, 1);
    assertContains(
        "(1 earlier lines are omitted)\n" + "middle\n".repeat(199) + "late", failures.get("test"));
    assertContains("the broker failed (signal 26)", failures.get("crash"));
    for (String test : List.of("crash", "dynamic", "setUp", "constructor")) {
      assertContains("the log of CordwoodBroker", failures.get(test));
    }
    assertContains("did you mean 'num.partitions'", failures.get("cannotStart"));
    assertContains("settings must be KEY=VALUE", failures.get("malformed"));
    assertFalse(failures.get("malformed").contains("secret"));
    assertContains("no-such-directory", failures.get("missingData"));
    assertContains("belongs on a class", failures.get("misplaced"));
    assertContains("needs @Cordwood(perClass = true)", failures.get("Outliving"));
  }

  @Cordwood
  abstract static class WithStaticField {
    static final CordwoodBroker SHARED = CordwoodBroker.builder().start();
  }

  static class WithFields extends WithStaticField {
    final CordwoodBroker unstarted = CordwoodCluster.builder().build();
    CordwoodBroker unset;

    @Test
    void test() {
      fail("on purpose");
    }
  }

  @Test
  void aBrokerInAFieldShowsItsLogAndOutlivesTheClass() {
    String failure = run(WithFields.class, 0).get("test");
    try (CordwoodBroker shared = WithStaticField.SHARED) {
      assertTrue(shared.isRunning());
      assertContains("the log of CordwoodBroker at " + shared.bootstrapServers(), failure);
      assertContains("the log of CordwoodCluster, not running", failure);
    }
  }
}
