import java.io.FileOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Two roles of history_clients.py with Kafka's Java client: HistoryWriter ADDRESSES NAME JOURNAL
 * writer|appender. Unlike librdkafka, this client uses version 2 of the transaction protocol
 * (KIP-890).
 */
public class HistoryWriter {
  private static final Map<String, Integer> PARTITIONS = Map.of("events", 4, "latest", 2);
  private static final int PLAIN_PARTITIONS = 3;
  private static final Random random = new Random();
  private static FileOutputStream journal;
  private static volatile boolean stopping;

  public static void main(String[] args) throws Exception {
    journal = new FileOutputStream(args[2], true);
    var finished = new CompletableFuture<Integer>();
    Runtime.getRuntime()
        .addShutdownHook(
            new Thread(
                () -> {
                  stopping = true;
                  Runtime.getRuntime().halt(finished.join());
                }));
    try {
      if (args[3].equals("appender")) append(args[0], args[1]);
      else write(args[0], args[1]);
      finished.complete(0);
    } catch (RuntimeException | InterruptedException error) {
      error.printStackTrace();
    } finally {
      finished.complete(1);
    }
    System.exit(finished.join());
  }

  /** Has up to five requests in flight, and retries each until it is acknowledged. */
  private static void append(String addresses, String id) throws InterruptedException {
    Map<String, Object> settings =
        Map.of(
            "bootstrap.servers",
            addresses,
            "request.timeout.ms",
            4000,
            "delivery.timeout.ms",
            Integer.MAX_VALUE,
            "max.block.ms",
            Integer.MAX_VALUE,
            "metadata.max.age.ms",
            1000,
            "linger.ms",
            0,
            "retry.backoff.ms",
            20,
            "retry.backoff.max.ms",
            200,
            "reconnect.backoff.max.ms",
            200);
    try (var producer =
        new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      while (!stopping) {
        for (int count = 1 + random.nextInt(8); count > 0; count--) {
          String name = id + "-" + UUID.randomUUID();
          var record = new ProducerRecord<>("plain", random.nextInt(PLAIN_PARTITIONS), "key", name);
          note("[\"begin\", \"%s\", [%s]]", name, json(record));
          note("[\"outcome\", \"%s\", \"unknown\"]", name);
          producer.send(
              record,
              (metadata, error) -> {
                if (error != null) {
                  note("[\"error\", \"java: %s\"]", error.getClass().getSimpleName());
                  return;
                }
                if (metadata.hasOffset())
                  note("[\"acknowledged\", \"%s\", %d]", name, metadata.offset());
                note("[\"outcome\", \"%s\", \"committed\"]", name);
              });
        }
        Thread.sleep(random.nextBoolean() ? 1 : 100);
      }
    }
  }

  private static void write(String addresses, String id) throws InterruptedException {
    Map<String, Object> settings =
        Map.of(
            "bootstrap.servers",
            addresses,
            "transactional.id",
            id,
            "transaction.timeout.ms",
            10000,
            "request.timeout.ms",
            4000,
            "delivery.timeout.ms",
            10000,
            "metadata.max.age.ms",
            1000,
            "linger.ms",
            0,
            "retry.backoff.ms",
            20,
            "retry.backoff.max.ms",
            200,
            "reconnect.backoff.max.ms",
            200);
    while (!stopping) {
      var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
      try {
        retry(producer::initTransactions);
        while (!stopping) transact(producer, id + "-" + UUID.randomUUID());
      } catch (KafkaException | IllegalStateException error) {
        // The next producer ends the open transaction.
        note("[\"error\", \"java: %s\"]", error.getClass().getSimpleName());
      }
      producer.close(Duration.ZERO);
    }
  }

  private static void transact(KafkaProducer<String, String> producer, String name)
      throws InterruptedException {
    List<ProducerRecord<String, String>> records = new ArrayList<>();
    for (int index = 0, count = 1 + random.nextInt(8); index < count; index++) {
      String topic = random.nextBoolean() ? "events" : "latest";
      int partition = random.nextInt(PARTITIONS.get(topic));
      records.add(
          new ProducerRecord<>(topic, partition, "key" + random.nextInt(10), name + "/" + index));
    }
    note(
        "[\"begin\", \"%s\", [%s]]",
        name, records.stream().map(HistoryWriter::json).collect(Collectors.joining(",")));
    producer.beginTransaction();
    for (var record : records) {
      producer.send(
          record,
          (metadata, error) -> {
            if (error == null && metadata.hasOffset()) {
              note("[\"acknowledged\", \"%s\", %d]", record.value(), metadata.offset());
            }
          });
    }
    producer.flush();
    Thread.sleep(random.nextInt(10));
    if (random.nextInt(5) == 0) {
      retry(producer::abortTransaction);
      return;
    }
    note("[\"outcome\", \"%s\", \"unknown\"]", name);
    retry(producer::commitTransaction);
    note("[\"outcome\", \"%s\", \"committed\"]", name);
  }

  private static void retry(Runnable call) {
    for (int attempt = 1; ; attempt++) {
      try {
        call.run();
        return;
      } catch (TimeoutException error) {
        if (attempt == 3) throw error;
      }
    }
  }

  private static String json(ProducerRecord<String, String> record) {
    return String.format(
        "{\"topic\": \"%s\", \"partition\": %d, \"key\": \"%s\", \"value\": \"%s\"}",
        record.topic(), record.partition(), record.key(), record.value());
  }

  private static synchronized void note(String format, Object... values) {
    try {
      journal.write((String.format(format, values) + "\n").getBytes());
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }
}
