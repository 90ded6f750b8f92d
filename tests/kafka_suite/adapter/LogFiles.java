package adapter;

import java.io.FileInputStream;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Reads the segments of a partition while the broker writes them. */
final class LogFiles {
  /** A record of the log. The value of a control record is null. */
  record Entry(long offset, ByteBuffer value) {}

  private static final Class<?> MEMORY_RECORDS =
      Reflection.type(
          "org.apache.kafka.common.record.internal.MemoryRecords",
          "org.apache.kafka.common.record.MemoryRecords");

  private final Path directory;
  private final Map<Path, Integer> positions = new HashMap<>();

  LogFiles(Path directory) {
    this.directory = directory;
  }

  static long localStartOffset(Path directory) throws IOException {
    return segments(directory).stream().mapToLong(LogFiles::baseOffset).min().orElse(0);
  }

  static long endOffset(Path directory) throws IOException {
    List<Entry> entries = new LogFiles(directory).readNew();
    return entries.isEmpty()
        ? localStartOffset(directory)
        : entries.get(entries.size() - 1).offset() + 1;
  }

  /** Returns the records of the complete batches that no earlier call has returned. */
  List<Entry> readNew() {
    List<Entry> entries = new ArrayList<>();
    try {
      for (Path segment : segments(directory)) {
        readSegment(segment, entries);
      }
    } catch (NoSuchFileException | FileNotFoundException e) {
      // The log does not exist yet, or is being deleted.
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return entries;
  }

  static List<Path> segments(Path directory) throws IOException {
    try (Stream<Path> files = Files.list(directory)) {
      return files.filter(file -> file.toString().endsWith(".log")).sorted().toList();
    }
  }

  private static long baseOffset(Path segment) {
    return Long.parseLong(segment.getFileName().toString().replace(".log", ""));
  }

  private void readSegment(Path segment, List<Entry> entries) throws IOException {
    try (InputStream in = new FileInputStream(segment.toFile())) {
      in.skipNBytes(positions.getOrDefault(segment, 0));
      Object records =
          Reflection.call(MEMORY_RECORDS, "readableRecords", ByteBuffer.wrap(in.readAllBytes()));
      for (Object batch : (Iterable<?>) Reflection.call(records, "batches")) {
        boolean control = (Boolean) Reflection.call(batch, "isControlBatch");
        for (Object record : (Iterable<?>) batch) {
          ByteBuffer value = control ? null : (ByteBuffer) Reflection.call(record, "value");
          entries.add(new Entry((Long) Reflection.call(record, "offset"), value));
        }
        positions.merge(segment, (Integer) Reflection.call(batch, "sizeInBytes"), Integer::sum);
      }
    }
  }
}
