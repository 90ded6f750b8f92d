package adapter;

import java.io.IOException;
import java.io.OutputStream;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import kafka.server.KafkaConfig;

/** One Cordwood process, from its start to its exit. */
public final class BrokerProcess {
  private static final String LISTENER_KEY = "cordwood.inspector.listener";
  private static final String TOKEN_KEY = "cordwood.inspector.token";
  // Success, a reported error, and two codes for a stop signal during the start.
  private static final Set<Integer> ORDERLY_EXITS = Set.of(0, 1, 130, 143);
  private static final int STOP_SECONDS = 120;

  private final int httpPort = BrokerSettings.unusedPort();
  private final String token = UUID.randomUUID().toString();
  private final Path log;
  private final Process process;
  private volatile boolean killed;

  BrokerProcess(Properties settings) throws IOException {
    settings.put(LISTENER_KEY, "127.0.0.1:" + httpPort);
    settings.put(TOKEN_KEY, token);
    Path file = Files.createTempFile("cordwood", ".properties");
    try (OutputStream out = Files.newOutputStream(file)) {
      settings.store(out, null);
    }
    log = Files.createTempFile("cordwood", ".log");
    ProcessBuilder builder =
        new ProcessBuilder(System.getProperty("cordwood.binary"), "broker", file.toString());
    builder
        .environment()
        .put(
            "KAFKA_OPTS",
            System.getProperties().stringPropertyNames().stream()
                .filter(
                    key ->
                        key.equals("java.security.auth.login.config")
                            || key.startsWith("org.apache.kafka.sasl."))
                .map(key -> "-D" + key + "=" + System.getProperty(key))
                .collect(Collectors.joining(" ")));
    process = builder.redirectError(log.toFile()).start();
  }

  /** Adds the keys that this class sets, because a test compares the list with DescribeConfigs. */
  public static Map<String, ?> withAddedKeys(KafkaConfig config, Map<String, ?> values) {
    Map<String, Object> all = new HashMap<>(values);
    if (config.getList("process.roles").contains("broker")) {
      all.putAll(Map.of(LISTENER_KEY, "", TOKEN_KEY, ""));
    }
    return all;
  }

  void awaitReadyLine() throws Exception {
    // Unlike a read, this wait ends when JUnit's timeout interrupts the thread.
    while (process.getInputStream().available() == 0) {
      if (process.waitFor(5, TimeUnit.MILLISECONDS)) {
        String reason = log().lines().reduce("", (earlier, later) -> later);
        throw new IllegalStateException("Cordwood did not start: " + reason);
      }
    }
  }

  boolean isAlive() {
    return process.isAlive();
  }

  void stop() throws InterruptedException {
    process.toHandle().destroy();
    awaitExit();
  }

  void awaitExit() throws InterruptedException {
    if (!process.waitFor(STOP_SECONDS, TimeUnit.SECONDS)) {
      process.destroyForcibly().waitFor();
      throw new IllegalStateException("Cordwood did not stop");
    }
  }

  void kill() {
    killed |= process.isAlive();
    process.destroyForcibly().onExit().join();
  }

  /** Returns whether the ended process has crashed or hung. */
  boolean hasCrashed() {
    return !killed && !ORDERLY_EXITS.contains(process.exitValue());
  }

  String log() {
    return Reflection.unchecked(() -> Files.readString(log));
  }

  /** Returns the value of a series in /metrics, or -1 if the broker does not serve it yet. */
  long gauge(String series) {
    try (Socket socket = new Socket("127.0.0.1", httpPort)) {
      String request =
          "GET /metrics HTTP/1.1\r\nHost: 127.0.0.1:%d\r\nAuthorization: Bearer %s\r\nConnection: close\r\n\r\n";
      socket
          .getOutputStream()
          .write(request.formatted(httpPort, token).getBytes(StandardCharsets.UTF_8));
      Matcher found =
          Pattern.compile("(?m)^" + Pattern.quote(series) + " (\\S+)")
              .matcher(new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8));
      return found.find() ? Long.parseLong(found.group(1)) : -1;
    } catch (IOException e) {
      return -1;
    }
  }
}
