// A member of a share group. ../share_workers.py describes its arguments and its output.

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

public class ShareWorker {
  static AcknowledgeType verdict(ConsumerRecord<String, String> record) {
    return switch (record.value()) {
      case "bad" -> AcknowledgeType.REJECT;
      case "poison" -> AcknowledgeType.RELEASE;
      case "retry" ->
          record.deliveryCount().orElseThrow() < 2
              ? AcknowledgeType.RELEASE
              : AcknowledgeType.ACCEPT;
      default -> AcknowledgeType.ACCEPT;
    };
  }

  static void report(String event, ConsumerRecord<String, String> record) {
    System.out.println(
        event
            + " "
            + record.partition()
            + " "
            + record.offset()
            + " "
            + record.deliveryCount().orElseThrow());
  }

  static void work(KafkaShareConsumer<String, String> consumer) {
    ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(100));
    if (records.isEmpty()) return;
    for (var record : records) {
      report("got", record);
      consumer.acknowledge(record, verdict(record));
    }
    consumer
        .commitSync()
        .forEach(
            (partition, error) -> {
              if (error.isPresent()) return;
              for (var record :
                  records.records(new TopicPartition(partition.topic(), partition.partition()))) {
                if (verdict(record) != AcknowledgeType.RELEASE) report("done", record);
              }
            });
  }

  public static void main(String[] arguments) throws InterruptedException {
    Map<String, Object> settings =
        Map.of(
            "bootstrap.servers", arguments[0],
            "group.id", arguments[1],
            "share.acknowledgement.mode", "explicit",
            "max.poll.records", 20,
            "fetch.max.wait.ms", 100,
            "reconnect.backoff.max.ms", 200,
            "retry.backoff.max.ms", 200);
    var consumer =
        new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(arguments[2]));
    while (true) {
      try {
        work(consumer);
      } catch (KafkaException error) {
        System.out.println("error " + error);
        Thread.sleep(100);
      }
    }
  }
}
