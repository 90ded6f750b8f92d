// Runs Apache Kafka's Java producers and consumers on command. workers.py describes the commands.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.Metric;
import org.apache.kafka.common.MetricName;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class JavaWorker {
  record Event(byte[] key, byte[] value) {}

  interface Client {
    /** Returns the bytes of the values that were acknowledged or received. */
    long run() throws Exception;

    /** Returns the number of requests so far. */
    long requests();

    void close();
  }

  static long metric(Map<MetricName, ? extends Metric> metrics, String group, String name) {
    for (var entry : metrics.entrySet()) {
      if (entry.getKey().group().equals(group) && entry.getKey().name().equals(name)) {
        return ((Number) entry.getValue().metricValue()).longValue();
      }
    }
    throw new IllegalStateException("the client has no metric " + name);
  }

  static class Producer implements Client {
    final List<Event> events;
    final String topic;
    final int records;
    final int recordsPerSecond;
    final int recordsPerTransaction;
    final KafkaProducer<byte[], byte[]> producer;
    final AtomicLong acknowledgedBytes = new AtomicLong();
    final AtomicReference<Exception> failure = new AtomicReference<>();

    Producer(List<Event> events, Properties options, Properties settings) throws Exception {
      this.events = events;
      topic = options.getProperty("topic");
      records = Integer.parseInt(options.getProperty("records"));
      recordsPerSecond = Integer.parseInt(options.getProperty("records_per_second"));
      recordsPerTransaction = Integer.parseInt(options.getProperty("records_per_transaction"));
      producer =
          new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
      if (recordsPerTransaction > 0) {
        producer.initTransactions();
        producer.beginTransaction();
      }
      for (var partition : producer.partitionsFor(topic)) {
        send(new ProducerRecord<>(topic, partition.partition(), null, new byte[0]));
      }
      finish();
    }

    void send(ProducerRecord<byte[], byte[]> record) {
      producer.send(record, this::onCompletion);
    }

    void onCompletion(RecordMetadata metadata, Exception error) {
      if (error == null) acknowledgedBytes.addAndGet(metadata.serializedValueSize());
      else failure.set(error);
    }

    void finish() throws Exception {
      if (recordsPerTransaction > 0) producer.commitTransaction();
      else producer.flush();
      if (failure.get() != null) throw failure.get();
    }

    public long run() throws Exception {
      long start = System.nanoTime();
      int step = recordsPerTransaction > 0 ? recordsPerTransaction : records;
      for (int first = 0; first < records; first += step) {
        if (recordsPerTransaction > 0) producer.beginTransaction();
        for (int i = first; i < Math.min(first + step, records); i++) {
          if (recordsPerSecond > 0) {
            LockSupport.parkNanos(
                start + i * 1_000_000_000L / recordsPerSecond - System.nanoTime());
          }
          Event event = events.get(i % events.size());
          send(new ProducerRecord<>(topic, event.key(), event.value()));
        }
        finish();
      }
      return acknowledgedBytes.get();
    }

    public long requests() {
      return metric(producer.metrics(), "producer-metrics", "request-total");
    }

    public void close() {
      producer.close();
    }
  }

  static class Consumer implements Client, ConsumerRebalanceListener {
    final int records;
    final KafkaConsumer<byte[], byte[]> consumer;

    Consumer(Properties options, Properties settings) {
      records = Integer.parseInt(options.getProperty("records"));
      consumer =
          new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
      consumer.subscribe(List.of(options.getProperty("topic")), this);
      while (consumer.assignment().isEmpty()) consumer.poll(Duration.ofMillis(5));
      consumer.assignment().forEach(consumer::position);
    }

    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
      consumer.pause(partitions);
    }

    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}

    public long run() {
      consumer.resume(consumer.assignment());
      long bytes = 0;
      for (int received = 0; received < records; ) {
        for (var record : consumer.poll(Duration.ofSeconds(1))) {
          bytes += record.value().length;
          if (record.value().length > 0) received++;
        }
      }
      return bytes;
    }

    public long requests() {
      return metric(consumer.metrics(), "consumer-fetch-manager-metrics", "fetch-total");
    }

    public void close() {
      consumer.close();
    }
  }

  static class ShareMember implements Client {
    final KafkaShareConsumer<byte[], byte[]> consumer;
    final boolean isExplicit;
    final AtomicLong remaining; // of the whole group
    final AtomicReference<Exception> failure = new AtomicReference<>();

    ShareMember(String topic, Properties settings, AtomicLong remaining) {
      this.remaining = remaining;
      isExplicit = settings.getProperty("share.acknowledgement.mode").equals("explicit");
      consumer =
          new KafkaShareConsumer<>(
              settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
      consumer.setAcknowledgementCommitCallback(
          (offsets, error) -> failure.compareAndSet(null, error));
      consumer.subscribe(List.of(topic));
    }

    /** Returns the bytes of the values that one poll received. */
    long poll() {
      long bytes = 0;
      var records = consumer.poll(Duration.ofMillis(10));
      for (var record : records) {
        if (record.deliveryCount().orElseThrow() != 1)
          throw new IllegalStateException("redelivered: " + record);
        if (isExplicit) consumer.acknowledge(record);
        bytes += record.value().length;
      }
      remaining.addAndGet(-records.count());
      return bytes;
    }

    public long run() throws Exception {
      long bytes = 0;
      while (remaining.get() > 0) bytes += poll();
      consumer.commitSync();
      if (failure.get() != null) throw failure.get();
      return bytes;
    }

    public long requests() {
      return metric(consumer.metrics(), "consumer-share-fetch-manager-metrics", "fetch-total");
    }

    public void close() {
      consumer.close();
    }
  }

  /**
   * Returns the members of a new share group once each has fetched, and they have consumed the
   * empty records.
   */
  static List<ShareMember> joinShareGroup(Properties options, Properties settings)
      throws Exception {
    try (Admin admin =
        Admin.create(Map.of("bootstrap.servers", settings.get("bootstrap.servers")))) {
      var group = new ConfigResource(ConfigResource.Type.GROUP, settings.getProperty("group.id"));
      var earliest =
          new AlterConfigOp(
              new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
      admin.incrementalAlterConfigs(Map.of(group, List.of(earliest))).all().get();
    }
    AtomicLong remaining = new AtomicLong(Long.parseLong(options.getProperty("partitions")));
    List<ShareMember> members = new ArrayList<>();
    while (members.size() < Integer.parseInt(options.getProperty("members"))) {
      members.add(new ShareMember(options.getProperty("topic"), settings, remaining));
    }
    while (remaining.get() > 0 || members.stream().anyMatch(member -> member.requests() == 0)) {
      members.forEach(ShareMember::poll);
    }
    remaining.set(Long.parseLong(options.getProperty("records")));
    return members;
  }

  static List<Event> readEvents(String file) throws Exception {
    List<Event> events = new ArrayList<>();
    for (String line : Files.readAllLines(Path.of(file))) {
      String[] fields = line.split("\t");
      events.add(
          new Event(
              fields[0].getBytes(StandardCharsets.UTF_8),
              fields[1].getBytes(StandardCharsets.UTF_8)));
    }
    return events;
  }

  interface Action {
    long apply(Client client) throws Exception;
  }

  /** Applies the action to all clients at the same time, and returns the sum of the results. */
  static long inParallel(List<Client> clients, Action action) throws Exception {
    var threads = Executors.newCachedThreadPool();
    var results = new ExecutorCompletionService<Long>(threads);
    for (Client client : clients) results.submit(() -> action.apply(client));
    long sum = 0;
    for (int i = 0; i < clients.size(); i++) sum += results.take().get();
    threads.shutdown();
    return sum;
  }

  static void serve(List<Event> events) throws Exception {
    List<Client> clients = new ArrayList<>();
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = input.readLine()) != null; ) {
      String[] words = line.split("\t");
      Properties options = new Properties();
      Properties settings = new Properties();
      for (int i = 1; i < words.length; i++) {
        String[] pair = words[i].split("=", 2);
        if (pair[0].startsWith("--")) options.setProperty(pair[0].substring(2), pair[1]);
        else settings.setProperty(pair[0], pair[1]);
      }
      long result = 0;
      switch (words[0]) {
        case "producer" -> clients.add(new Producer(events, options, settings));
        case "consumer" -> clients.add(new Consumer(options, settings));
        case "share-group" -> clients.addAll(joinShareGroup(options, settings));
        case "requests" -> result = clients.stream().mapToLong(Client::requests).sum();
        case "run" -> result = inParallel(clients, Client::run);
        case "close" -> {
          inParallel(
              clients,
              client -> {
                client.close();
                return 0;
              });
          clients.clear();
        }
        default -> throw new IllegalArgumentException("unknown command " + words[0]);
      }
      System.out.println(result);
    }
  }

  public static void main(String[] arguments) {
    try {
      serve(readEvents(arguments[0]));
    } catch (Exception error) {
      error.printStackTrace();
      System.exit(1);
    }
    System.exit(0);
  }
}
