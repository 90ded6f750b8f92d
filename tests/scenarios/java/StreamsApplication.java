import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.state.BuiltInDslStoreSuppliers;

/**
 * A word count and a join with exactly_once_v2, for test_streams.py: StreamsApplication ADDRESS
 * STATE_DIRECTORY [HOST]
 *
 * <p>With HOST it uses a streams group, advertises that name for interactive queries, and prints
 * which tasks it has.
 */
public class StreamsApplication {
  static Topology topology() {
    StreamsBuilder builder = new StreamsBuilder();
    builder.<String, String>stream("lines")
        .flatMapValues(line -> List.of(line.split(" ")))
        .groupBy((key, word) -> word)
        .count()
        .toStream()
        .mapValues(count -> count.toString())
        .to("counts");

    KStream<String, String> orders = builder.stream("orders");
    KStream<String, String> payments = builder.stream("payments");
    orders
        .join(
            payments,
            (order, payment) -> order + "+" + payment,
            JoinWindows.ofTimeDifferenceAndGrace(Duration.ofHours(1), Duration.ofHours(1)),
            StreamJoined.<String, String, String>with(
                new BuiltInDslStoreSuppliers.InMemoryDslStoreSuppliers()))
        .to("paid-orders");
    return builder.build();
  }

  /**
   * Prints "tasks: ACTIVE STANDBY HOSTS" whenever one of these counts changes. HOSTS run some
   * active task.
   */
  static void reportTasks(KafkaStreams streams) throws InterruptedException {
    for (String last = ""; !streams.state().hasStartedOrFinishedShuttingDown(); Thread.sleep(100)) {
      if (streams.state() != KafkaStreams.State.RUNNING) continue;
      var threads = streams.metadataForLocalThreads();
      String report =
          "tasks: "
              + threads.stream().mapToInt(thread -> thread.activeTasks().size()).sum()
              + " "
              + threads.stream().mapToInt(thread -> thread.standbyTasks().size()).sum()
              + " "
              + streams.metadataForAllStreamsClients().stream()
                  .filter(host -> !host.topicPartitions().isEmpty())
                  .count();
      if (!report.equals(last)) System.out.println(report);
      last = report;
    }
  }

  public static void main(String[] args) throws InterruptedException {
    boolean usesStreamsGroup = args.length > 2;
    Properties settings = new Properties();
    settings.put("application.id", "application");
    settings.put("bootstrap.servers", args[0]);
    settings.put("state.dir", args[1]);
    settings.put("processing.guarantee", "exactly_once_v2");
    settings.put("default.key.serde", Serdes.StringSerde.class);
    settings.put("default.value.serde", Serdes.StringSerde.class);
    // Without a cache every update of a count is emitted, so the test can predict the whole output.
    settings.put("statestore.cache.max.bytes", 0);
    if (usesStreamsGroup) {
      settings.put("group.protocol", "streams");
      // Nothing connects to this address.
      settings.put("application.server", args[2] + ":1");
    } else {
      settings.put("session.timeout.ms", 3000);
      settings.put("heartbeat.interval.ms", 200);
    }
    settings.put("fetch.max.wait.ms", 100);
    settings.put("reconnect.backoff.max.ms", 200);
    settings.put("retry.backoff.max.ms", 200);
    settings.put("producer.linger.ms", 5);

    KafkaStreams streams = new KafkaStreams(topology(), settings);
    streams.setUncaughtExceptionHandler(
        error -> {
          System.out.println("stream thread failed: " + error + ", caused by " + error.getCause());
          return StreamThreadExceptionResponse.REPLACE_THREAD;
        });
    Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
    streams.start();
    if (usesStreamsGroup) reportTasks(streams);
  }
}
