import java.util.*;
import java.util.stream.IntStream;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.source.*;

/**
 * A source connector for test_connect.py. Task N writes 0, 1, 2... without end to partition N of
 * the topic "numbers". It resumes from the source offset that Connect has stored. The setting "key"
 * is the key of every record.
 */
public class NumberSource extends SourceConnector {
  String key;

  @Override
  public String version() {
    return "1";
  }

  @Override
  public ConfigDef config() {
    return new ConfigDef();
  }

  @Override
  public Class<? extends Task> taskClass() {
    return Counter.class;
  }

  @Override
  public void start(Map<String, String> settings) {
    key = settings.get("key");
  }

  @Override
  public void stop() {}

  @Override
  public ExactlyOnceSupport exactlyOnceSupport(Map<String, String> settings) {
    return ExactlyOnceSupport.SUPPORTED;
  }

  @Override
  public List<Map<String, String>> taskConfigs(int count) {
    return IntStream.range(0, count)
        .mapToObj(n -> Map.of("partition", Integer.toString(n), "key", key))
        .toList();
  }

  public static class Counter extends SourceTask {
    String key;
    int partition;
    long next;

    @Override
    public String version() {
      return "1";
    }

    @Override
    public void stop() {}

    @Override
    public void start(Map<String, String> settings) {
      key = settings.get("key");
      partition = Integer.parseInt(settings.get("partition"));
      Map<String, Object> stored =
          context.offsetStorageReader().offset(Map.of("partition", partition));
      next = stored == null ? 0 : (Long) stored.get("next");
    }

    @Override
    public List<SourceRecord> poll() throws InterruptedException {
      Thread.sleep(20);
      String value = Long.toString(next++);
      return List.of(
          new SourceRecord(
              Map.of("partition", partition),
              Map.of("next", next),
              "numbers",
              partition,
              Schema.STRING_SCHEMA,
              key,
              Schema.STRING_SCHEMA,
              value));
    }
  }
}
