import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.reflect.Field;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import kafka.server.KafkaConfig;
import kafka.server.KafkaRaftServer;
import kafka.tools.StorageTool;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.Utils;

/**
 * Runs Apache Kafka inside this JVM for test_handover.py, so that its many starts cost one JVM
 * start.
 *
 * <p>Each line on stdin is a command as a JSON array of strings. Each response is one line on
 * stdout, {"result": ...} or {"error": ...}. The program ends with stdin.
 */
public class HandoverDriver {
  /**
   * A wall clock that can run behind for the group coordinator, so that a test has old offsets
   * without waiting for them to age. Other threads get the true time, because their requests would
   * time out when the clock jumps.
   */
  private static final class LaggingTime implements Time {
    private final Time system = Time.SYSTEM;
    volatile long lagMs;

    /**
     * The group coordinator ignores the clock that the server is given and reads the constant
     * Time.SYSTEM.
     */
    void replaceSystemTime() throws ReflectiveOperationException {
      Field instance = sun.misc.Unsafe.class.getDeclaredField("theUnsafe");
      instance.setAccessible(true);
      sun.misc.Unsafe unsafe = (sun.misc.Unsafe) instance.get(null);
      Field constant = Time.class.getField("SYSTEM");
      unsafe.putObject(unsafe.staticFieldBase(constant), unsafe.staticFieldOffset(constant), this);
    }

    @Override
    public long milliseconds() {
      boolean lags =
          Thread.currentThread().getName().startsWith("group-coordinator-event-processor");
      return system.milliseconds() - (lags ? lagMs : 0);
    }

    @Override
    public long nanoseconds() {
      return System.nanoTime();
    }

    @Override
    public void sleep(long ms) {
      system.sleep(ms);
    }

    @Override
    public void waitObject(Object object, Supplier<Boolean> condition, long deadlineMs)
        throws InterruptedException {
      system.waitObject(object, condition, deadlineMs);
    }
  }

  private final LaggingTime time = new LaggingTime();
  private KafkaRaftServer server;
  private HandoverFeatures features;

  public static void main(String[] args) throws Exception {
    PrintStream responses = System.out;
    System.setOut(System.err);
    ObjectMapper json = new ObjectMapper();
    HandoverDriver driver = new HandoverDriver();
    driver.time.replaceSystemTime();
    BufferedReader commands =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = commands.readLine(); line != null; line = commands.readLine()) {
      Map<String, Object> response;
      try {
        response = Map.of("result", driver.run(List.of(json.readValue(line, String[].class))));
      } catch (Exception e) {
        response = Map.of("error", Utils.stackTrace(e));
      }
      responses.println(json.writeValueAsString(response));
    }
    Runtime.getRuntime().halt(0);
  }

  private Object run(List<String> command) throws Exception {
    List<String> args = command.subList(1, command.size());
    switch (command.get(0)) {
      case "format" -> format(args.get(0));
      case "lag" -> time.lagMs = Duration.ofMinutes(Long.parseLong(args.get(0))).toMillis();
      case "start" -> {
        server = new KafkaRaftServer(KafkaConfig.fromProps(Utils.loadProps(args.get(0))), time);
        server.startup();
      }
      case "stop" -> stop();
      case "connect" -> features = new HandoverFeatures(args.get(0), args.get(1));
      case "create-old" -> features.createOldState(args);
      case "create-recent" -> features.createRecentState(args);
      case "commit-open-transaction" -> features.commitOpenTransaction();
      case "close" -> {
        if (features != null) features.close();
        features = null;
        stop();
      }
      case "consume-shared" -> {
        return features.consumeShared(Long.parseLong(args.get(0)));
      }
      case "served-state" -> {
        return HandoverState.served(args.get(0));
      }
      case "full-state" -> {
        return HandoverState.full(args.get(0), args.subList(1, args.size()));
      }
      default -> throw new IllegalArgumentException("unknown command " + command);
    }
    return "done";
  }

  private static void format(String properties) {
    String[] args = {
      "format", "--standalone", "--cluster-id=" + Uuid.randomUuid(), "--config", properties
    };
    if (StorageTool.execute(args, System.err) != 0)
      throw new IllegalStateException("cannot format " + properties);
  }

  private void stop() {
    if (server == null) return;
    server.shutdown();
    server.awaitShutdown();
    server = null;
  }
}
