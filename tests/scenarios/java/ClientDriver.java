import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/**
 * Runs the commands of ../client_driver.py with the Java client. It is compiled against the newest
 * client and runs with every client from 2.1 on, so it calls newer methods only where a test needs
 * them.
 */
public class ClientDriver {
  static final Duration POLL = Duration.ofMillis(50);

  static String address;
  static final Map<String, KafkaProducer<String, String>> producers = new HashMap<>();
  static final Map<String, Member> members = new HashMap<>();

  public static void main(String[] args) throws Exception {
    address = args[0];
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = in.readLine()) != null; ) {
      try {
        System.out.println("ok " + String.join(" ", run(line.split(" "))));
      } catch (Exception error) {
        error.printStackTrace();
        System.out.println(("error " + error + " " + error.getCause()).replace('\n', ' '));
      }
    }
    Runtime.getRuntime().halt(0);
  }

  static List<String> run(String[] words) throws Exception {
    String name = words[1];
    switch (words[0]) {
      case "init" -> init(name, words[2]);
      case "open" -> open(name, words[2]);
      case "begin" -> producers.get(name).beginTransaction();
      case "send" -> send(producers.get(name), words[2], Integer.parseInt(words[3]), words[4]);
      case "commit" -> producers.get(name).commitTransaction();
      case "abort" -> producers.get(name).abortTransaction();
      case "copy" -> copy(name, words[2], words[3], words[4], Integer.parseInt(words[5]), words[6]);
      case "join" -> members.put(name, new Member(consumer(words[2], words[3]), words[4]));
      case "leave" -> members.remove(name).leave();
      case "read" -> {
        return read(name, words[2]);
      }
      case "assignment" -> {
        return members.get(name).assignment();
      }
      case "received" -> {
        return members.get(name).received();
      }
      default -> throw new IllegalArgumentException("unknown command " + words[0]);
    }
    return List.of();
  }

  static Properties settings() {
    Properties settings = new Properties();
    settings.put("bootstrap.servers", address);
    settings.put("retry.backoff.ms", "20");
    return settings;
  }

  static void open(String name, String kind) {
    Properties settings = settings();
    settings.put("enable.idempotence", String.valueOf(kind.equals("idempotent")));
    producers.put(
        name, new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer()));
  }

  static KafkaProducer<String, String> init(String name, String transactionalId) {
    Properties settings = settings();
    settings.put("transactional.id", transactionalId);
    settings.put("client.id", name + "-" + UUID.randomUUID());
    var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    producers.put(name, producer);
    producer.initTransactions();
    return producer;
  }

  static KafkaConsumer<String, String> consumer(String group, String protocol) {
    Properties settings = settings();
    settings.put("group.id", group);
    settings.put("isolation.level", "read_committed");
    settings.put("auto.offset.reset", "earliest");
    settings.put("enable.auto.commit", "false");
    settings.put("fetch.max.wait.ms", "100");
    if (protocol.equals("classic")) settings.put("heartbeat.interval.ms", "100");
    else settings.put("group.protocol", protocol);
    return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
  }

  static void send(
      KafkaProducer<String, String> producer, String topic, int partition, String value)
      throws Exception {
    producer.send(new ProducerRecord<>(topic, partition, null, value)).get();
  }

  static List<String> read(String topic, String last) {
    try (var consumer = consumer("unused", "classic")) {
      consumer.assign(List.of(new TopicPartition(topic, 0)));
      List<String> values = new ArrayList<>();
      while (!values.contains(last))
        consumer.poll(POLL).forEach(record -> values.add(record.value()));
      return values.subList(0, values.indexOf(last) + 1);
    }
  }

  static void copy(
      String group, String protocol, String source, String target, int count, String outcome)
      throws Exception {
    try (var producer = init(group, group);
        var consumer = consumer(group, protocol)) {
      consumer.subscribe(List.of(source));
      List<ConsumerRecord<String, String>> records = new ArrayList<>();
      while (records.size() < count) consumer.poll(POLL).forEach(records::add);
      producer.beginTransaction();
      for (var record : records.subList(0, count)) send(producer, target, 0, record.value());
      var offsets =
          Map.of(
              new TopicPartition(source, 0),
              new OffsetAndMetadata(records.get(count - 1).offset() + 1));
      try {
        producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
      } catch (NoSuchMethodError beforeKip447) {
        KafkaProducer.class
            .getMethod("sendOffsetsToTransaction", Map.class, String.class)
            .invoke(producer, offsets, group);
      }
      if (outcome.equals("commit")) producer.commitTransaction();
      else producer.abortTransaction();
    }
  }

  /**
   * A group member with a thread of its own. Only that thread touches the consumer and the values.
   */
  static class Member {
    final ScheduledExecutorService thread = Executors.newSingleThreadScheduledExecutor();
    final KafkaConsumer<String, String> consumer;
    final List<String> values = new ArrayList<>();
    final Future<?> polling;

    Member(KafkaConsumer<String, String> consumer, String subscription) {
      this.consumer = consumer;
      if (subscription.startsWith("^")) consumer.subscribe(new SubscriptionPattern(subscription));
      else consumer.subscribe(List.of(subscription));
      Runnable poll = () -> consumer.poll(POLL).forEach(record -> values.add(record.value()));
      polling = thread.scheduleWithFixedDelay(poll, 0, 1, TimeUnit.MILLISECONDS);
    }

    <T> T call(Callable<T> task) throws Exception {
      if (polling.isDone()) polling.get(); // Throws the error that ended the polling.
      return thread.submit(task).get();
    }

    List<String> assignment() throws Exception {
      return call(
          () -> consumer.assignment().stream().map(p -> p.topic() + ":" + p.partition()).toList());
    }

    List<String> received() throws Exception {
      return call(
          () -> {
            consumer.commitSync();
            return List.copyOf(values);
          });
    }

    void leave() throws Exception {
      call(
          () -> {
            polling.cancel(false);
            consumer.close();
            return null;
          });
      thread.shutdown();
    }
  }
}
