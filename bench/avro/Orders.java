import com.sun.management.OperatingSystemMXBean;
import java.io.*;
import java.lang.management.ManagementFactory;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.*;
import org.apache.avro.Schema;
import org.apache.avro.generic.*;
import org.apache.avro.io.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/**
 * The Java side of decode.py. Usage: Orders ADDRESS SCHEMA_FILE SCHEMA_ID. Each line of input is a
 * command:
 *
 * <pre>
 * produce TOPIC BYTES   writes orders with at least that many bytes of values, and prints their number
 * count TOPIC CUSTOMER  consumes the topic, and prints the number of that customer's orders and the CPU seconds
 * </pre>
 */
public final class Orders {
  private static final int FRAMING_BYTES = 5;
  private static final List<String> NAMES =
      List.of("Ada Lovelace", "Jürgen Müller", "Mei Tanaka", "Chinedu Okafor");
  private static final List<String> CITIES =
      List.of("Zürich", "New York", "São Paulo", "Lagos", "Osaka", "Oslo");
  private static final List<String> TITLES =
      List.of(
          "Splitting axe, 80 cm",
          "Birch logs, kiln-dried",
          "Work gloves",
          "Moisture meter with two pins");

  private final String address;
  private final Schema schema;
  private final int schemaId;
  private final Random random = new Random(1);

  private Orders(String[] args) throws IOException {
    address = args[0];
    schema = new Schema.Parser().parse(new File(args[1]));
    schemaId = Integer.parseInt(args[2]);
  }

  public static void main(String[] args) throws IOException {
    var orders = new Orders(args);
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      String[] words = line.split(" ");
      long number = Long.parseLong(words[2]);
      System.out.println(
          words[0].equals("produce")
              ? orders.produce(words[1], number)
              : orders.count(words[1], number));
    }
  }

  private String produce(String topic, long bytes) throws IOException {
    var writer = new GenericDatumWriter<GenericRecord>(schema);
    var out = new ByteArrayOutputStream();
    var framing = ByteBuffer.allocate(FRAMING_BYTES).put((byte) 0).putInt(schemaId).array();
    var encoder = EncoderFactory.get().binaryEncoder(out, null);
    Map<String, Object> settings = Map.of("bootstrap.servers", address);
    long count = 0;
    try (var producer =
        new KafkaProducer<>(settings, new StringSerializer(), new ByteArraySerializer())) {
      for (long written = 0; written < bytes; written += out.size()) {
        GenericRecord order = order(count++);
        out.reset();
        out.write(framing);
        writer.write(order, encoder);
        encoder.flush();
        producer.send(new ProducerRecord<>(topic, "order-" + count, out.toByteArray()));
      }
    }
    return Long.toString(count);
  }

  /**
   * Favours Java: it uses Avro's fast reader, reuses the record and the decoder, and converts no
   * logical types.
   */
  private String count(String topic, long customer) throws IOException {
    var system = (OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean();
    var reader =
        new GenericDatumReader<GenericRecord>(
            schema, schema, new GenericData().setFastReaderEnabled(true));
    var partitions = List.of(new TopicPartition(topic, 0));
    Map<String, Object> settings =
        Map.of("bootstrap.servers", address, "auto.offset.reset", "earliest");
    try (var consumer =
        new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      consumer.assign(partitions);
      long end = consumer.endOffsets(partitions).get(partitions.get(0));
      long matches = 0;
      long start = system.getProcessCpuTime();
      GenericRecord order = null;
      BinaryDecoder decoder = null;
      while (consumer.position(partitions.get(0)) < end) {
        for (var record : consumer.poll(Duration.ofSeconds(1))) {
          byte[] value = record.value();
          decoder =
              DecoderFactory.get()
                  .binaryDecoder(value, FRAMING_BYTES, value.length - FRAMING_BYTES, decoder);
          order = reader.read(order, decoder);
          if ((Long) ((GenericRecord) order.get("customer")).get("id") == customer) matches++;
        }
      }
      return matches + " " + (system.getProcessCpuTime() - start) / 1e9;
    }
  }

  private GenericRecord order(long number) {
    Schema status = schema.getField("status").schema();
    var lines = new ArrayList<GenericRecord>();
    for (int i = random.nextInt(5); i >= 0; i--) {
      var price = ByteBuffer.wrap(BigInteger.valueOf(random.nextInt(50_000)).toByteArray());
      lines.add(
          record(
              schema.getField("lines").schema().getElementType(),
              "SKU-" + random.nextInt(1_000_000),
              pick(TITLES),
              1 + random.nextInt(9),
              price,
              random.nextBoolean() ? random.nextDouble(20) : null));
    }
    long customer = random.nextInt(10_000);
    return record(
        schema,
        new UUID(random.nextLong(), random.nextLong()).toString(),
        1_760_000_000_000L + number * 7,
        new GenericData.EnumSymbol(status, pick(status.getEnumSymbols())),
        lines,
        random.nextInt(5) == 0 ? "WINTER-" + random.nextInt(100) : null,
        Map.of("channel", random.nextBoolean() ? "web" : "app", "warehouse", pick(CITIES)),
        record(
            schema.getField("customer").schema(),
            pick(NAMES),
            "customer" + customer + "@example.com",
            pick(CITIES),
            customer));
  }

  private static GenericRecord record(Schema type, Object... fields) {
    var record = new GenericData.Record(type);
    for (int i = 0; i < fields.length; i++) record.put(i, fields[i]);
    return record;
  }

  private String pick(List<String> choices) {
    return choices.get(random.nextInt(choices.size()));
  }
}
