import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.Callable;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.ScramCredentialInfo;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.clients.admin.UserScramCredentialUpsertion;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.quota.ClientQuotaAlteration;
import org.apache.kafka.common.quota.ClientQuotaEntity;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;

/**
 * Uses each feature of Kafka through its own clients, so that the data directory holds that
 * feature's state.
 */
class HandoverFeatures {
  static final TopicPartition ORDERS = new TopicPartition("orders", 0);
  private static final int ORDER_COUNT = 20;
  private static final Duration POLL = Duration.ofMillis(100);

  private final String address;
  private final String scratchDirectory;
  private final Admin admin;
  private KafkaProducer<String, String> openTransaction;

  HandoverFeatures(String address, String scratchDirectory) {
    this.address = address;
    this.scratchDirectory = scratchDirectory;
    admin = Admin.create(settings(address, Map.of()));
  }

  /**
   * Creates the state whose offsets would expire if nothing protected them. The group "canary" is
   * meant to.
   */
  void createOldState(List<String> features) throws Exception {
    createTopic("orders", Map.of());
    produce("orders", ORDER_COUNT, "");
    for (int offset = 1; offset <= 3; offset++) commitWithoutMembers("canary", offset);
    for (String feature : features) {
      switch (feature) {
        case "transactions" -> commitWithoutMembers("mixed", 1);
        case "open-transaction" -> commitWithoutMembers("undecided", 2);
        case "consumer-group" ->
            consumeAndStay("consumer-group", "consumer", Map.of("group.instance.id", "a"));
        case "share-group" -> createShareGroup();
        default -> {}
      }
    }
  }

  void createRecentState(List<String> features) throws Exception {
    for (String feature : features) {
      switch (feature) {
        case "transactions" -> runTransactions();
        case "open-transaction" -> leaveTransactionOpen();
        case "classic-group" ->
            consumeAndStay("classic-group", "classic", Map.of("session.timeout.ms", 900000));
        case "streams-group" -> runStreams();
        case "acls" -> createAcls();
        case "scram" -> createScramUsers();
        case "quotas" -> createQuotas();
        case "tiered-storage" -> createTieredTopic();
        default -> {}
      }
    }
  }

  /** Ends the transaction that was open during the handover, with the producer that began it. */
  void commitOpenTransaction() {
    openTransaction.commitTransaction();
  }

  void close() {
    if (openTransaction != null) openTransaction.close(Duration.ZERO);
    admin.close(Duration.ZERO);
  }

  static Properties settings(String address, Map<String, ?> extra) {
    Properties settings = new Properties();
    settings.put("bootstrap.servers", address);
    settings.put("enable.metrics.push", "false");
    settings.putAll(extra);
    return settings;
  }

  static KafkaConsumer<String, String> consumer(String address, Map<String, ?> extra) {
    Properties settings = settings(address, extra);
    settings.putAll(
        Map.of(
            "auto.offset.reset",
            "earliest",
            "enable.auto.commit",
            false,
            "fetch.max.wait.ms",
            100));
    return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
  }

  static void await(String description, Callable<Boolean> condition) throws Exception {
    long deadline = System.nanoTime() + Duration.ofMinutes(3).toNanos();
    while (!condition.call()) {
      if (System.nanoTime() > deadline)
        throw new IllegalStateException("timed out waiting for " + description);
      Thread.sleep(100);
    }
  }

  private KafkaProducer<String, String> producer(Map<String, ?> extra) {
    return new KafkaProducer<>(
        settings(address, extra), new StringSerializer(), new StringSerializer());
  }

  private void createTopic(String name, Map<String, String> configs) throws Exception {
    admin.createTopics(List.of(new NewTopic(name, 1, (short) 1).configs(configs))).all().get();
  }

  private void produce(String topic, int count, String padding) throws Exception {
    try (KafkaProducer<String, String> producer = producer(Map.of())) {
      for (int i = 0; i < count; i++)
        producer.send(new ProducerRecord<>(topic, topic + "-" + i + padding)).get();
    }
  }

  private static Map<TopicPartition, OffsetAndMetadata> ordersAt(long offset) {
    return Map.of(ORDERS, new OffsetAndMetadata(offset, "note " + offset));
  }

  private void commitWithoutMembers(String group, long offset) throws Exception {
    admin.alterConsumerGroupOffsets(group, ordersAt(offset)).all().get();
  }

  /** The member does not leave, like an application that still runs when the broker stops. */
  private void consumeAndStay(String group, String protocol, Map<String, ?> extra)
      throws Exception {
    Map<String, Object> settings = new HashMap<>(extra);
    settings.putAll(Map.of("group.id", group, "group.protocol", protocol));
    KafkaConsumer<String, String> consumer = consumer(address, settings);
    consumer.subscribe(List.of("orders"));
    await("records for " + group, () -> !consumer.poll(POLL).isEmpty());
    consumer.commitSync(ordersAt(5));
    consumer.commitSync(ordersAt(7));
    consumer.close(
        CloseOptions.groupMembershipOperation(
            CloseOptions.GroupMembershipOperation.REMAIN_IN_GROUP));
  }

  private void createShareGroup() throws Exception {
    ConfigResource group = new ConfigResource(ConfigResource.Type.GROUP, "share-group");
    ConfigEntry earliest = new ConfigEntry("share.auto.offset.reset", "earliest");
    admin
        .incrementalAlterConfigs(
            Map.of(group, List.of(new AlterConfigOp(earliest, AlterConfigOp.OpType.SET))))
        .all()
        .get();
    await(
        "the group setting",
        () ->
            earliest
                .value()
                .equals(
                    admin
                        .describeConfigs(List.of(group))
                        .all()
                        .get()
                        .get(group)
                        .get(earliest.name())
                        .value()));
    consumeShared(ORDER_COUNT - 1);
  }

  /**
   * Acknowledges records up to and including `lastOffset`, and returns the offsets that were
   * delivered.
   */
  List<Long> consumeShared(long lastOffset) throws Exception {
    List<Long> delivered = new ArrayList<>();
    Properties settings = settings(address, Map.of("group.id", "share-group"));
    try (var consumer =
        new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of("orders"));
      await(
          "shared records",
          () -> {
            consumer.poll(POLL).forEach(record -> delivered.add(record.offset()));
            return delivered.contains(lastOffset);
          });
      consumer.commitSync();
    }
    return delivered;
  }

  private void runStreams() throws Exception {
    StreamsBuilder builder = new StreamsBuilder();
    builder.stream("orders").foreach((key, value) -> {});
    String serde = "org.apache.kafka.common.serialization.Serdes$StringSerde";
    Properties settings =
        settings(
            address,
            Map.of(
                "application.id",
                "streams-group",
                "group.protocol",
                "streams",
                "state.dir",
                scratchDirectory,
                "commit.interval.ms",
                100,
                "default.key.serde",
                serde,
                "default.value.serde",
                serde));
    try (KafkaStreams streams = new KafkaStreams(builder.build(), settings)) {
      streams.start();
      await(
          "the streams application to commit",
          () -> {
            OffsetAndMetadata offset =
                admin
                    .listConsumerGroupOffsets("streams-group")
                    .partitionsToOffsetAndMetadata()
                    .get()
                    .get(ORDERS);
            return offset != null && offset.offset() == ORDER_COUNT;
          });
    }
  }

  private void runTransactions() throws Exception {
    createTopic("payments", Map.of());
    try (KafkaProducer<String, String> producer =
        producer(Map.of("transactional.id", "finished"))) {
      producer.initTransactions();
      begin(producer, "committed", 9, "eos", "mixed");
      producer.commitTransaction();
      begin(producer, "aborted", 11, "eos", "aborted-only");
      producer.abortTransaction();
      begin(producer, "committed later", 12, "overtaken");
      commitWithoutMembers("overtaken", 13);
      producer.commitTransaction();
    }
  }

  private void leaveTransactionOpen() throws Exception {
    createTopic("payments", Map.of());
    openTransaction =
        producer(Map.of("transactional.id", "open", "transaction.timeout.ms", 900000));
    openTransaction.initTransactions();
    begin(openTransaction, "open", 15, "undecided", "undecided-only");
  }

  @SuppressWarnings("removal") // There is no other way to commit for a group without joining it.
  private static void begin(
      KafkaProducer<String, String> producer, String value, long offset, String... groups)
      throws Exception {
    producer.beginTransaction();
    producer.send(new ProducerRecord<>("payments", value)).get();
    for (String group : groups) {
      producer.sendOffsetsToTransaction(ordersAt(offset), new ConsumerGroupMetadata(group));
    }
  }

  private void createAcls() throws Exception {
    admin
        .createAcls(
            List.of(
                new AclBinding(
                    new ResourcePattern(ResourceType.TOPIC, "orders", PatternType.LITERAL),
                    new AccessControlEntry(
                        "User:mallory", "*", AclOperation.ALL, AclPermissionType.DENY)),
                new AclBinding(
                    new ResourcePattern(ResourceType.GROUP, "team-", PatternType.PREFIXED),
                    new AccessControlEntry(
                        "User:alice", "127.0.0.1", AclOperation.READ, AclPermissionType.ALLOW))))
        .all()
        .get();
  }

  private void createScramUsers() throws Exception {
    admin
        .alterUserScramCredentials(
            List.of(
                new UserScramCredentialUpsertion(
                    "alice",
                    new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 4096),
                    "alice-secret"),
                new UserScramCredentialUpsertion(
                    "bob",
                    new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 5000),
                    "bob-secret")))
        .all()
        .get();
  }

  private void createQuotas() throws Exception {
    admin
        .alterClientQuotas(
            List.of(
                quota(Map.of(ClientQuotaEntity.USER, "alice"), "producer_byte_rate", 1024),
                quota(
                    Map.of(ClientQuotaEntity.USER, "bob", ClientQuotaEntity.CLIENT_ID, "app"),
                    "request_percentage",
                    2.5),
                quota(Map.of(ClientQuotaEntity.IP, "127.0.0.2"), "connection_creation_rate", 10)))
        .all()
        .get();
  }

  private static ClientQuotaAlteration quota(Map<String, String> entity, String key, double value) {
    return new ClientQuotaAlteration(
        new ClientQuotaEntity(entity), List.of(new ClientQuotaAlteration.Op(key, value)));
  }

  /** Returns once the first records exist only in remote storage. */
  private void createTieredTopic() throws Exception {
    createTopic(
        "archive",
        Map.of(
            "remote.storage.enable",
            "true",
            "internal.segment.bytes",
            "1024",
            "local.retention.ms",
            "1",
            "retention.ms",
            "-1"));
    produce("archive", 12, ".".repeat(200));
    TopicPartition archive = new TopicPartition("archive", 0);
    await(
        "local segments to be deleted",
        () ->
            admin
                    .listOffsets(Map.of(archive, OffsetSpec.earliestLocal()))
                    .all()
                    .get()
                    .get(archive)
                    .offset()
                > 0);
  }
}
