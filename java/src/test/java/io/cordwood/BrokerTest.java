package io.cordwood;

import static io.cordwood.Testing.admin;
import static io.cordwood.Testing.assertContains;
import static io.cordwood.Testing.assertFails;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.FutureTask;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.common.config.ConfigResource;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The test runs with KAFKA_NUM_PARTITIONS set, an ASCII charset and a Turkish locale. */
class BrokerTest {
  private static final String READY = "echo '{\"bootstrap_servers\":\"127.0.0.1:1\"}'";

  @TempDir Path directory;

  /**
   * A child writes the script: a file that this JVM has open for writing could be busy for a
   * parallel test.
   */
  private BrokerBuilder<?> fake(String script) throws IOException, InterruptedException {
    Path path = directory.resolve("fake");
    String write = "printf '#!/bin/sh\\n%s\\n' \"$1\" >\"$0\" && chmod +x \"$0\"";
    assertEquals(
        0, new ProcessBuilder("/bin/sh", "-c", write, path.toString(), script).start().waitFor());
    return CordwoodBroker.builder().binary(path);
  }

  @Test
  void hasItsTopicsAndSettingsButNotThoseOfTheEnvironment() throws Exception {
    String rack = "z\u00fcrich 'a' $HOME `b`";
    CordwoodBroker broker =
        CordwoodBroker.builder()
            .topic("orders", 3)
            .topics("plain")
            .setting("broker.rack", rack)
            .setting("log.cleanup.policy", List.of("compact", "delete"))
            .start();
    try (broker;
        Admin admin = admin(broker)) {
      var topics = admin.describeTopics(Set.of("orders", "plain")).allTopicNames().get();
      assertEquals(3, topics.get("orders").partitions().size());
      assertEquals(1, topics.get("plain").partitions().size());
      assertEquals(rack, topics.get("plain").partitions().get(0).leader().rack());
      ConfigResource plain = new ConfigResource(ConfigResource.Type.TOPIC, "plain");
      Config config = admin.describeConfigs(Set.of(plain)).all().get().get(plain);
      assertEquals("compact,delete", config.get("cleanup.policy").value());
      assertEquals(admin.describeCluster().clusterId().get(), broker.clusterId());
      assertEquals("127.0.0.1:" + broker.port(), broker.bootstrapServers());
      assertTrue(broker.version().matches("\\d+\\.\\d+\\.\\d+.*"));
      assertEquals(Optional.empty(), broker.inspectorToken());
      assertTrue(Files.isDirectory(broker.dataDir()));
      assertFails("already running", broker::start);
      assertFails("needs dataDir()", broker::restart);
    }
    assertFalse(broker.isRunning());
    assertFalse(Files.exists(broker.dataDir().getParent()));
    assertEquals(Optional.empty(), ProcessHandle.of(broker.pid()));
    assertContains("SIGTERM: stopping", broker.log());
    assertFails("not running", () -> broker.roll("orders"));
  }

  @Test
  void portAndDataSurviveARestartAndAKill() throws Exception {
    try (CordwoodBroker broker = CordwoodBroker.builder().dataDir(directory).start()) {
      List<Object> before = List.of(broker.bootstrapServers(), broker.clusterId());
      broker.restart();
      broker.kill();
      assertFalse(broker.isRunning());
      broker.start();
      assertEquals(before, List.of(broker.bootstrapServers(), broker.clusterId()));
      assertContains("SIGTERM: stopping", broker.log());
    }
    assertTrue(Files.exists(directory.resolve("meta.properties")));
  }

  @Test
  void theInspectorKeepsItsAddressWhileThatIsFree() throws Exception {
    try (CordwoodBroker broker = CordwoodBroker.builder().dataDir(directory).start()) {
      URI url = broker.inspectorUrl().orElseThrow();
      broker.restart();
      assertEquals(url, broker.inspectorUrl().orElseThrow());
      broker.stop();
      try (ServerSocket taken =
          new ServerSocket(url.getPort(), 1, InetAddress.getByName(url.getHost()))) {
        assertNotEquals(
            taken.getLocalPort(), broker.start().inspectorUrl().orElseThrow().getPort());
      }
    }
  }

  @Test
  void theInspectorsTokenIsAvailable() {
    String token = UUID.randomUUID().toString();
    try (CordwoodBroker broker =
        CordwoodBroker.builder().setting("cordwood.inspector.token", token).start()) {
      assertEquals(Optional.of(token), broker.inspectorToken());
    }
    String authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    try (CordwoodBroker broker =
        CordwoodBroker.builder().setting("authorizer.class.name", authorizer).start()) {
      assertFalse(broker.inspectorToken().orElseThrow().isEmpty());
    }
  }

  @Test
  void aFailedStartGivesTheReason() throws Exception {
    CordwoodException error =
        assertFails(
            "did you mean 'num.partitions'",
            CordwoodBroker.builder().setting("num.partition", 1)::start);
    assertContains("num.partition", error.log());
    assertFails("missing", CordwoodBroker.builder().binary(directory.resolve("missing"))::start);
    assertFails("printed \"hello\" instead", fake("echo hello; exec sleep 600")::start);
    assertFails("(signal 9); its last log line is: bye", fake("echo bye >&2; kill -9 $$")::start);
    assertFails("needs glibc", fake("echo 'version `GLIBC_2.34 not found' >&2; exit 1")::start);
    assertFails("has not been started", CordwoodBroker.builder().build()::bootstrapServers);
    assertThrows(IllegalArgumentException.class, CordwoodBroker.builder().topics("a\0")::start);
    assertThrows(
        IllegalArgumentException.class, () -> CordwoodBroker.builder().timeout(Duration.ZERO));
    assertThrows(
        NullPointerException.class, () -> CordwoodBroker.builder().setting("broker.rack", null));
  }

  @Test
  void aStartThatHangsTimesOut() throws Exception {
    assertFails(
        "not ready after 50 ms", fake("exec sleep 600").timeout(Duration.ofMillis(50))::start);
  }

  @Test
  void aStopThatHangsTimesOut() throws Exception {
    String script = "trap '' TERM; " + READY + "; exec sleep 600";
    BrokerProcess process = BrokerProcess.launch(List.of("/bin/sh", "-c", script));
    process.awaitReady(Duration.ofMinutes(5));
    assertFails("did not stop within 50 ms", () -> process.stop(Duration.ofMillis(50)));
    assertFalse(process.isRunning());
  }

  @Test
  void aChattyBrokerDoesNotBlock() throws Exception {
    CordwoodBroker broker =
        fake("head -c 1000000 /dev/zero >&2; " + READY + "; exec sleep 600").start();
    broker.kill();
    assertEquals(1_000_000, broker.log().length());
  }

  @Test
  void anInterruptEndsTheStartButNotTheStop() throws Exception {
    Path pidFile = directory.resolve("pid");
    CordwoodBroker hanging = fake("ln -s $$ " + Shell.quote(pidFile) + "; exec sleep 600").build();
    FutureTask<Boolean> keepsInterrupt =
        new FutureTask<>(
            () -> {
              assertFails("interrupted", hanging::start);
              return Thread.interrupted();
            });
    Thread thread = new Thread(keepsInterrupt);
    thread.start();
    while (!Files.isSymbolicLink(pidFile) && thread.isAlive()) {
      Thread.sleep(1);
    }
    thread.interrupt();
    assertTrue(keepsInterrupt.get());
    assertEquals(
        Optional.empty(),
        ProcessHandle.of(Long.parseLong(Files.readSymbolicLink(pidFile).toString())));

    CordwoodBroker broker = CordwoodBroker.builder().start();
    Thread.currentThread().interrupt();
    broker.close();
    assertTrue(Thread.interrupted());
    assertFalse(Files.exists(broker.dataDir()));
  }

  @Test
  void aCrashIsReportedOnceAndLeavesNothing() throws Exception {
    CordwoodBroker broker = CordwoodBroker.builder().start();
    Testing.crash(broker);
    assertFails("the broker failed (signal 26)", broker::close);
    assertFalse(Files.exists(broker.dataDir()));
    broker.close();
  }

  @Test
  void aBrokerOutlivesTheThreadThatStartedIt() throws Exception {
    FutureTask<CordwoodBroker> start =
        new FutureTask<>(CordwoodBroker.builder().topics("orders")::start);
    Thread thread = new Thread(start);
    thread.start();
    thread.join();
    try (CordwoodBroker broker = start.get();
        Admin admin = admin(broker)) {
      assertEquals(Set.of("orders"), admin.listTopics().names().get());
    }
  }
}
