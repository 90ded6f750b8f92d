import com.fasterxml.jackson.core.json.JsonWriteFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.json.JsonMapper;
import java.io.*;
import java.math.*;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.*;
import java.time.format.DateTimeFormatter;
import java.util.*;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.avro.*;
import org.apache.avro.data.TimeConversions;
import org.apache.avro.generic.*;
import org.apache.avro.io.*;
import org.apache.avro.util.TimePeriod;
import org.apache.avro.util.Utf8;

/**
 * Encodes random values with Apache Avro, corrupts copies of them, and prints what Apache Avro
 * reads from each.
 *
 * <p>Usage: AvroOracle SEED VALUES_PER_SCHEMA, with one schema per line on standard input. Each
 * line of output is {"schema": line, "hex": payload} with "value" or "error". A value is a pair of
 * a kind and its content.
 */
public final class AvroOracle {
  private static final long[] EDGES = {
    0,
    1,
    -1,
    63,
    64,
    -64,
    -65,
    999,
    -999,
    Integer.MAX_VALUE,
    Integer.MIN_VALUE,
    (1L << 53) + 1,
    Long.MAX_VALUE,
    Long.MIN_VALUE,
    11_016,
    -719_528,
    -719_529,
    2_932_896,
    2_932_897
  };
  private static final double[] DOUBLES = {
    0.0,
    -0.0,
    0.1,
    17,
    1e21,
    1e-7,
    Double.MIN_VALUE,
    Double.MAX_VALUE,
    Float.MIN_VALUE,
    Float.MAX_VALUE,
    Double.NaN,
    Double.POSITIVE_INFINITY,
    Double.NEGATIVE_INFINITY
  };
  private static final int[] CHARACTERS = {
    'a', 'Z', '0', ' ', '"', '\\', '/', '\n', '\t', 0, 0x1b, 0x7f, 0x85, 0xfc, 0x2028, 0x202e,
    0x4e2d, 0xfeff, 0x1f600, 0x10ffff
  };
  private static final ObjectMapper JSON =
      JsonMapper.builder().enable(JsonWriteFeature.ESCAPE_NON_ASCII).build();

  private final GenericData plain = new GenericData().setFastReaderEnabled(false);
  private final GenericData converting = new GenericData().setFastReaderEnabled(false);
  private final Random random;

  private AvroOracle(long seed) {
    random = new Random(seed);
    Stream.of(
            new Conversions.DecimalConversion(),
            new Conversions.BigDecimalConversion(),
            new Conversions.UUIDConversion(),
            new Conversions.DurationConversion(),
            new TimeConversions.DateConversion(),
            new TimeConversions.TimeMillisConversion(),
            new TimeConversions.TimeMicrosConversion(),
            new TimeConversions.TimestampMillisConversion(),
            new TimeConversions.TimestampMicrosConversion(),
            new TimeConversions.TimestampNanosConversion(),
            new TimeConversions.LocalTimestampMillisConversion(),
            new TimeConversions.LocalTimestampMicrosConversion(),
            new TimeConversions.LocalTimestampNanosConversion())
        .forEach(converting::addLogicalTypeConversion);
  }

  public static void main(String[] args) throws IOException {
    // A corrupt length must not exhaust the heap.
    for (String limit : List.of("bytes", "string", "collectionItems")) {
      System.setProperty("org.apache.avro.limits." + limit + ".maxLength", "100000");
    }
    var oracle = new AvroOracle(Long.parseLong(args[0]));
    var lines =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))
            .lines()
            .toList();
    for (int line = 0; line < lines.size(); line++) {
      Schema schema = new Schema.Parser().parse(lines.get(line));
      for (int i = 0; i < Integer.parseInt(args[1]); i++) {
        byte[] payload = encode(oracle.plain, schema, oracle.generate(schema, 0), i % 2 == 1);
        print(line, payload, "value", describe(read(oracle.converting, schema, payload)));
        if (payload.length > 0) oracle.printCorrupt(line, schema, oracle.corrupt(payload));
      }
    }
  }

  private static void print(int line, byte[] payload, String name, Object outcome)
      throws IOException {
    System.out.println(
        JSON.writeValueAsString(
            Map.of("schema", line, "hex", HexFormat.of().formatHex(payload), name, outcome)));
  }

  /**
   * Prints nothing where the specification leaves the outcome open, as for trailing bytes or a
   * boolean of 2.
   */
  private void printCorrupt(int line, Schema schema, byte[] payload) throws IOException {
    try {
      read(plain, schema, payload);
    } catch (IOException | RuntimeException rejection) {
      boolean hitOurLimit = rejection instanceof SystemLimitException;
      if (!hitOurLimit) print(line, payload, "error", rejection.toString());
      return;
    }
    try {
      Object datum = read(converting, schema, payload);
      boolean isCanonical = Arrays.equals(encode(converting, schema, datum, false), payload);
      if (isCanonical) print(line, payload, "value", describe(datum));
    } catch (IOException | RuntimeException outsideItsLogicalTypeOrNotUtf8) {
      // Cordwood shows the underlying value instead.
    }
  }

  private byte[] corrupt(byte[] payload) {
    int at = random.nextInt(payload.length);
    if (random.nextBoolean()) return Arrays.copyOf(payload, at);
    byte[] copy = payload.clone();
    copy[at] ^= (byte) (1 << random.nextInt(8));
    return copy;
  }

  /** With `sizedBlocks`, arrays and maps are split into blocks that state their size in bytes. */
  private static byte[] encode(GenericData model, Schema schema, Object datum, boolean sizedBlocks)
      throws IOException {
    var out = new ByteArrayOutputStream();
    var factory = new EncoderFactory().configureBlockSize(64);
    Encoder encoder =
        sizedBlocks ? factory.blockingBinaryEncoder(out, null) : factory.binaryEncoder(out, null);
    new GenericDatumWriter<>(schema, model).write(datum, encoder);
    encoder.flush();
    return out.toByteArray();
  }

  private static Object read(GenericData model, Schema schema, byte[] payload) throws IOException {
    var reader =
        new GenericDatumReader<Object>(schema, schema, model) {
          @Override
          protected Object newMap(Object old, int size) {
            // Keeps the order, so that encoding again gives the same bytes.
            return new LinkedHashMap<>();
          }
        };
    return reader.read(null, DecoderFactory.get().binaryDecoder(payload, null));
  }

  private Object generate(Schema schema, int depth) {
    LogicalType logical = schema.getLogicalType();
    String name = logical == null ? "" : logical.getName();
    if (logical instanceof LogicalTypes.Decimal type) {
      var unscaled =
          integer(type.getPrecision() * 4).remainder(BigInteger.TEN.pow(type.getPrecision()));
      return toRaw(new BigDecimal(unscaled, type.getScale()), schema);
    }
    if (name.equals("big-decimal"))
      return toRaw(new BigDecimal(integer(200), random.nextInt(-5, 40)), schema);
    if (name.equals("uuid")) return toRaw(new UUID(number(), number()), schema);
    if (name.equals("time-millis")) return Math.floorMod(number(), 86_400_000);
    if (name.equals("time-micros")) return Math.floorMod(number(), 86_400_000_000L);
    int count = depth > 5 ? 0 : random.nextInt(4);
    return switch (schema.getType()) {
      case NULL -> null;
      case BOOLEAN -> random.nextBoolean();
      case INT -> (int) number();
      case LONG -> number();
      case FLOAT ->
          random.nextBoolean() ? (float) edgeDouble() : Float.intBitsToFloat(random.nextInt());
      case DOUBLE ->
          random.nextBoolean() ? edgeDouble() : Double.longBitsToDouble(random.nextLong());
      case STRING -> text();
      case BYTES -> ByteBuffer.wrap(bytes(random.nextInt(9)));
      case FIXED -> new GenericData.Fixed(schema, bytes(schema.getFixedSize()));
      case ENUM -> new GenericData.EnumSymbol(schema, pick(schema.getEnumSymbols()));
      // A recursive schema ends with the first branch of its unions.
      case UNION ->
          generate(depth > 5 ? schema.getTypes().get(0) : pick(schema.getTypes()), depth + 1);
      case ARRAY -> repeat(count, () -> generate(schema.getElementType(), depth + 1));
      case MAP -> {
        var map = new LinkedHashMap<String, Object>();
        for (String key : repeat(count, this::text))
          map.put(key, generate(schema.getValueType(), depth + 1));
        yield map;
      }
      case RECORD -> {
        var record = new GenericData.Record(schema);
        for (var field : schema.getFields())
          record.put(field.pos(), generate(field.schema(), depth + 1));
        yield record;
      }
    };
  }

  private Object toRaw(Object value, Schema schema) {
    LogicalType type = schema.getLogicalType();
    return Conversions.convertToRawType(value, schema, type, converting.getConversionFor(type));
  }

  private long number() {
    return random.nextInt(3) == 0
        ? EDGES[random.nextInt(EDGES.length)]
        : random.nextLong() >> random.nextInt(64);
  }

  private BigInteger integer(int maxBits) {
    var magnitude = new BigInteger(random.nextInt(maxBits + 1), random);
    return random.nextBoolean() ? magnitude : magnitude.negate();
  }

  private double edgeDouble() {
    return DOUBLES[random.nextInt(DOUBLES.length)];
  }

  private String text() {
    int[] points =
        random.ints(random.nextInt(7), 0, CHARACTERS.length).map(i -> CHARACTERS[i]).toArray();
    return new String(points, 0, points.length);
  }

  private byte[] bytes(int size) {
    byte[] bytes = new byte[size];
    random.nextBytes(bytes);
    return bytes;
  }

  private <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  private static <T> List<T> repeat(int count, Supplier<T> next) {
    return Stream.generate(next).limit(count).toList();
  }

  private static List<Object> describe(Object datum) throws IOException {
    if (datum == null
        || datum instanceof Boolean
        || datum instanceof Integer
        || datum instanceof Long) {
      return Arrays.asList("exact", datum);
    }
    if (datum instanceof Float number)
      return List.of("float", Double.toString(number.doubleValue()));
    if (datum instanceof Double) return List.of("double", datum.toString());
    if (datum instanceof BigDecimal decimal) {
      if (Math.abs(decimal.scale()) > 100) throw new IOException("a corrupt scale");
      return List.of("decimal", decimal.toPlainString());
    }
    if (datum instanceof GenericFixed fixed) return describe(ByteBuffer.wrap(fixed.bytes()));
    if (datum instanceof ByteBuffer buffer) {
      return List.of(
          "bytes", HexFormat.of().formatHex(buffer.array(), buffer.position(), buffer.limit()));
    }
    if (datum instanceof Instant || datum instanceof LocalDate)
      return List.of("time", datum.toString());
    if (datum instanceof LocalTime time)
      return List.of("time", DateTimeFormatter.ISO_LOCAL_TIME.format(time));
    if (datum instanceof LocalDateTime time)
      return List.of("time", DateTimeFormatter.ISO_LOCAL_DATE_TIME.format(time));
    if (datum instanceof TimePeriod period) {
      return List.of("duration", List.of(period.getMonths(), period.getDays(), period.getMillis()));
    }
    if (datum instanceof Collection<?> items) {
      var described = new ArrayList<>();
      for (Object item : items) described.add(describe(item));
      return List.of("array", described);
    }
    var members = new LinkedHashMap<String, Object>();
    if (datum instanceof GenericRecord record) {
      for (var field : record.getSchema().getFields())
        members.put(field.name(), describe(record.get(field.pos())));
    } else if (datum instanceof Map<?, ?> map) {
      for (var entry : map.entrySet())
        members.put(strictText(entry.getKey()), describe(entry.getValue()));
    } else {
      return List.of("exact", strictText(datum)); // a string, an enum symbol or a UUID
    }
    return List.of("object", members);
  }

  private static String strictText(Object datum) throws IOException {
    if (!(datum instanceof Utf8 text)) return datum.toString();
    return StandardCharsets.UTF_8
        .newDecoder()
        .decode(ByteBuffer.wrap(text.getBytes(), 0, text.getByteLength()))
        .toString();
  }
}
