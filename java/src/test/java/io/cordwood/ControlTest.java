package io.cordwood;

import static io.cordwood.Testing.admin;
import static io.cordwood.Testing.assertFails;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.NetworkException;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Each option and call reaches the broker with its arguments. The scenarios test what the broker
 * then does.
 */
class ControlTest {
  private static final long OLD = 1000;

  private static KafkaProducer<String, String> producer(CordwoodBroker broker) {
    Map<String, Object> settings =
        Map.of(
            "bootstrap.servers",
            broker.bootstrapServers(),
            "client.id",
            "till",
            "retries",
            0,
            "linger.ms",
            0);
    return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
  }

  private static void send(
      KafkaProducer<String, String> producer, int partition, Long timestamp, String value)
      throws InterruptedException, ExecutionException {
    producer.send(new ProducerRecord<>("orders", partition, timestamp, "key", value)).get();
  }

  private static Throwable errorOfSend(KafkaProducer<String, String> producer, int partition) {
    return assertThrows(ExecutionException.class, () -> send(producer, partition, null, "lost"))
        .getCause();
  }

  private static List<String> values(CordwoodBroker broker, int index) {
    Map<String, Object> settings =
        Map.of("bootstrap.servers", broker.bootstrapServers(), "fetch.max.wait.ms", 10);
    try (var consumer =
        new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      TopicPartition partition = new TopicPartition("orders", index);
      consumer.assign(Set.of(partition));
      consumer.seekToBeginning(Set.of(partition));
      long end = consumer.endOffsets(Set.of(partition)).get(partition);
      List<String> values = new ArrayList<>();
      while (consumer.position(partition) < end) {
        consumer.poll(Duration.ofMillis(100)).forEach(record -> values.add(record.value()));
      }
      return values;
    }
  }

  @Test
  @Cordwood(topics = "orders:2", faults = true)
  void faultsFireAndCountTheirHits(CordwoodBroker broker) throws Exception {
    FaultRule reject = FaultRule.returnError("POLICY_VIOLATION").api("Produce");
    Fault ofOtherClient = broker.inject(reject.clientId("\"other\" \u00fc"));
    Fault twice =
        broker.inject(reject.topic("orders").partition(1).clientId("till").brokerId(1).count(2));
    try (var producer = producer(broker)) {
      send(producer, 0, null, "a");
      assertInstanceOf(PolicyViolationException.class, errorOfSend(producer, 1));
      assertInstanceOf(PolicyViolationException.class, errorOfSend(producer, 1));
      send(producer, 1, null, "b");
      assertEquals(2, twice.hits());

      try (Fault always = broker.inject(reject.unlimited())) {
        errorOfSend(producer, 0);
        errorOfSend(producer, 0);
        assertEquals(2, always.hits());
      }
      broker.inject(reject);
      broker.clearFaults();

      broker.inject(FaultRule.delay(Duration.ofMillis(100)).api("Produce"));
      long start = System.nanoTime();
      send(producer, 0, null, "c");
      assertTrue(System.nanoTime() - start >= Duration.ofMillis(100).toNanos());

      broker.inject(FaultRule.disconnect().api("Produce"));
      assertInstanceOf(NetworkException.class, errorOfSend(producer, 0));
    }
    assertEquals(List.of("a", "c"), values(broker, 0));

    // The next run uses the same ids.
    broker.stop();
    broker.start().inject(reject);
    twice.remove();
    assertEquals(List.of(0L, 2L), List.of(ofOtherClient.hits(), twice.hits()));
  }

  @Test
  @Cordwood(topics = "orders", faults = true)
  void badInputIsRejectedWithTheReason(CordwoodBroker broker) {
    assertFails("NO_SUCH_ERROR", () -> broker.inject(FaultRule.returnError("NO_SUCH_ERROR")));
    assertFails("Produse", () -> broker.inject(FaultRule.disconnect().api("Produse")));
    assertFails("count", () -> broker.inject(FaultRule.disconnect().count(-1)));
    for (Duration delay : List.of(Duration.ofMillis(-1), Duration.ofSeconds(Long.MAX_VALUE))) {
      assertFails("delay_ms", () -> broker.inject(FaultRule.delay(delay)));
    }
    assertFails("cannot roll \"a b/../?\"", () -> broker.roll("a b/../?"));
    assertFails("7", () -> broker.applyRetention("orders", 7));
  }

  @Test
  @Cordwood
  void faultsMustBeAllowed(CordwoodBroker broker) {
    assertFails("faults = true", () -> broker.inject(FaultRule.disconnect()));
  }

  @Test
  void aFaultOfACrashedBrokerCanBeClosed() throws Exception {
    CordwoodBroker broker = CordwoodBroker.builder().faults().start();
    try (Fault fault = broker.inject(FaultRule.disconnect())) {
      Testing.crash(broker);
      assertFails("ended without reporting", fault::hits);
    } finally {
      broker.kill();
    }
  }

  @Test
  @Cordwood(topics = "orders:2")
  void retentionIsAppliedOnDemand(CordwoodBroker broker) throws Exception {
    try (var producer = producer(broker)) {
      send(producer, 0, OLD, "old");
      send(producer, 1, OLD, "old");
      broker.roll("orders", 0);
      send(producer, 0, null, "new");
    }
    broker.applyRetention("orders", 0);
    assertEquals(
        List.of(List.of("new"), List.of("old")), List.of(values(broker, 0), values(broker, 1)));
    broker.applyRetention("orders");
    assertEquals(List.of(), values(broker, 1));
  }

  @Test
  @Cordwood(
      topics = "orders:2",
      settings = {"log.cleanup.policy=compact", "log.cleaner.backoff.ms=3600000"})
  void compactionRunsOnDemand(CordwoodBroker broker) throws Exception {
    try (var producer = producer(broker)) {
      for (int partition : List.of(0, 1)) {
        send(producer, partition, null, "first");
        send(producer, partition, null, "last");
      }
    }
    broker.roll("orders");
    broker.compact("orders", 1);
    assertEquals(List.of("last"), values(broker, 1));
    broker.compact("orders");
    assertEquals(List.of("last"), values(broker, 0));
  }

  @Test
  void eachStartCopiesThePreparedData(@TempDir Path prepared) throws Exception {
    try (CordwoodBroker original =
            CordwoodBroker.builder().topics("orders").dataDir(prepared).start();
        var producer = producer(original)) {
      send(producer, 0, null, "prepared");
    }
    try (CordwoodBroker copy = CordwoodBroker.builder().from(prepared).start()) {
      try (var producer = producer(copy)) {
        send(producer, 0, null, "added");
      }
      assertEquals(List.of("prepared", "added"), values(copy, 0));
      assertFails("give a fresh copy", copy::restart);
      copy.stop();
      assertEquals(List.of("prepared"), values(copy.start(), 0));
    }
  }

  @Test
  @Cordwood(brokerSettings = {"1:broker.rack=a", "3:broker.rack=c=d"})
  void eachBrokerHasItsSettings(CordwoodCluster cluster) throws Exception {
    Map<Integer, String> racks = new HashMap<>();
    try (Admin admin = admin(cluster)) {
      admin
          .describeCluster()
          .nodes()
          .get()
          .forEach(node -> racks.put(node.id(), String.valueOf(node.rack())));
    }
    assertEquals(Map.of(1, "a", 2, "null", 3, "c=d"), racks);
  }

  @Test
  @Cordwood(topics = "orders")
  void brokersOfAClusterStopAndStart(CordwoodCluster cluster) throws Exception {
    assertEquals(String.join(",", cluster.addresses().values()), cluster.bootstrapServers());
    assertEquals("127.0.0.1:" + cluster.port(), cluster.addresses().get(1));
    int first = leader(cluster);
    cluster.killBroker(first);
    int second = leader(cluster);
    assertNotEquals(first, second);
    cluster.startBroker(first);
    cluster.stopBroker(second);
    assertNotEquals(second, leader(cluster));
    assertFails("cannot stop broker 9: there is no broker 9", () -> cluster.stopBroker(9));
  }

  private static int leader(CordwoodCluster cluster) throws Exception {
    try (Admin admin = admin(cluster)) {
      var orders = admin.describeTopics(Set.of("orders")).allTopicNames().get().get("orders");
      return orders.partitions().get(0).leader().id();
    }
  }
}
