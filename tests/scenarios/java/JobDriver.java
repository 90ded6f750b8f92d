import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/** Runs the jobs of ../job_driver.py with the Java client. */
public record JobDriver(JsonNode job) implements Runnable {
  static final ObjectMapper JSON = new ObjectMapper();
  static final String SECURITY = "org.apache.kafka.common.security.";

  public static void main(String[] args) throws Exception {
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = in.readLine()) != null; )
      new Thread(new JobDriver(JSON.readTree(line))).start();
    Runtime.getRuntime().halt(0);
  }

  @Override
  public void run() {
    String error = "";
    try {
      switch (text("action")) {
        case "produce" -> produce();
        case "consume" -> consume();
        case "copy" -> copy();
        default -> throw new IllegalArgumentException("unknown action");
      }
    } catch (Throwable thrown) {
      for (Throwable cause = thrown; cause != null; cause = cause.getCause()) error += cause + " ";
    }
    System.out.println(JSON.createObjectNode().put("id", number("id")).put("error", error));
  }

  String text(String name) {
    return job.get(name).asText();
  }

  int number(String name) {
    return job.get(name).asInt();
  }

  Properties settings() {
    Properties settings = new Properties();
    settings.put("bootstrap.servers", text("address"));
    settings.put("client.id", text("client_id"));
    settings.put("retry.backoff.ms", "20");
    settings.put("security.protocol", text("protocol"));
    settings.put("ssl.truststore.type", "PEM");
    settings.put("ssl.truststore.location", text("ca"));
    if (!text("key").isEmpty()) {
      settings.put("ssl.keystore.type", "PEM");
      settings.put("ssl.keystore.location", text("key"));
    }
    String mechanism = text("mechanism");
    if (mechanism.isEmpty()) return settings;

    settings.put("sasl.mechanism", mechanism);
    if (mechanism.equals("OAUTHBEARER")) {
      // The client shares one login among all equal JAAS entries, so the credentials belong in the
      // entry.
      settings.put(
          "sasl.jaas.config", jaas("oauthbearer.OAuthBearer", "clientId", "clientSecret", ""));
      settings.put(
          "sasl.login.callback.handler.class",
          SECURITY + "oauthbearer.OAuthBearerLoginCallbackHandler");
      settings.put("sasl.oauthbearer.token.endpoint.url", text("token_url"));
    } else {
      String module = mechanism.equals("PLAIN") ? "plain.Plain" : "scram.Scram";
      String more = job.get("is_token").asBoolean() ? "tokenauth=true" : "";
      settings.put("sasl.jaas.config", jaas(module, "username", "password", more));
    }
    return settings;
  }

  String jaas(String module, String userOption, String passwordOption, String more) {
    return "%sLoginModule required %s=\"%s\" %s=\"%s\" %s;"
        .formatted(
            SECURITY + module, userOption, text("user"), passwordOption, text("password"), more);
  }

  KafkaProducer<String, String> producer() {
    Properties settings = settings();
    settings.put("max.request.size", 16 << 20);
    if (number("pause_ms") > 0) {
      settings.put("batch.size", 0);
      // If one TLS read holds a produce response and the handshake response of a re-authentication,
      // the client
      // overlooks the second until something wakes its network thread, also with Kafka. This timer
      // does that.
      settings.put("metadata.max.age.ms", 200);
    }
    if (!text("transactional_id").isEmpty())
      settings.put("transactional.id", text("transactional_id"));
    return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
  }

  KafkaConsumer<String, String> consumer() {
    Properties settings = settings();
    settings.put("group.id", text("group"));
    settings.put("isolation.level", "read_committed");
    settings.put("auto.offset.reset", "earliest");
    settings.put("enable.auto.commit", "false");
    settings.put("fetch.max.wait.ms", "20");
    // By default, a client that loses its only broker's connection forgets its metadata. The
    // consumer then rejoins
    // its group and reads again what it has not committed.
    settings.put("metadata.recovery.strategy", "none");
    return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
  }

  void send(KafkaProducer<String, String> producer, String topic, List<String> values)
      throws Exception {
    List<Future<RecordMetadata>> responses = new ArrayList<>();
    for (String value : values) {
      responses.add(producer.send(new ProducerRecord<>(topic, value)));
      if (responses.size() % 10 == 0) Thread.sleep(number("pause_ms"));
    }
    for (var response : responses) response.get();
  }

  List<String> receive(KafkaConsumer<String, String> consumer) {
    consumer.subscribe(List.of(text("topic")));
    List<String> values = new ArrayList<>();
    while (values.size() < number("count")) {
      consumer.poll(Duration.ofMillis(50)).forEach(record -> values.add(record.value()));
    }
    return values;
  }

  void produce() throws Exception {
    try (var producer = producer()) {
      send(producer, text("topic"), Files.readAllLines(Path.of(text("file"))));
    }
  }

  void consume() throws Exception {
    try (var consumer = consumer()) {
      Files.write(Path.of(text("file")), receive(consumer));
      consumer.commitSync();
    }
  }

  void copy() throws Exception {
    try (var producer = producer();
        var consumer = consumer()) {
      producer.initTransactions();
      producer.beginTransaction();
      send(producer, text("target"), receive(consumer));
      var partition = new TopicPartition(text("topic"), 0);
      var offsets = Map.of(partition, new OffsetAndMetadata(consumer.position(partition)));
      producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
      producer.commitTransaction();
    }
  }
}
