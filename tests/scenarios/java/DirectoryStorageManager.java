import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.server.log.remote.storage.LogSegmentData;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentMetadata;
import org.apache.kafka.server.log.remote.storage.RemoteResourceNotFoundException;
import org.apache.kafka.server.log.remote.storage.RemoteStorageException;
import org.apache.kafka.server.log.remote.storage.RemoteStorageManager;

/** Tiered storage for tests: copies segments into the local directory that `rsm.config.dir` names. */
public class DirectoryStorageManager implements RemoteStorageManager {
    private static final String LOG = "LOG";

    private Path directory;

    @Override
    public void configure(Map<String, ?> configs) {
        directory = Path.of((String) configs.get("dir"));
    }

    @Override
    public Optional<RemoteLogSegmentMetadata.CustomMetadata> copyLogSegmentData(
            RemoteLogSegmentMetadata segment, LogSegmentData data) throws RemoteStorageException {
        try {
            Files.createDirectories(directory);
            Files.copy(data.logSegment(), path(segment, LOG));
            Files.copy(data.offsetIndex(), path(segment, IndexType.OFFSET));
            Files.copy(data.timeIndex(), path(segment, IndexType.TIMESTAMP));
            Files.copy(data.producerSnapshotIndex(), path(segment, IndexType.PRODUCER_SNAPSHOT));
            if (data.transactionIndex().isPresent()) {
                Files.copy(data.transactionIndex().get(), path(segment, IndexType.TRANSACTION));
            }
            ByteBuffer epochs = data.leaderEpochIndex().duplicate();
            byte[] bytes = new byte[epochs.remaining()];
            epochs.get(bytes);
            Files.write(path(segment, IndexType.LEADER_EPOCH), bytes);
            return Optional.empty();
        } catch (IOException e) {
            throw new RemoteStorageException(e);
        }
    }

    @Override
    public InputStream fetchLogSegment(RemoteLogSegmentMetadata segment, int start) throws RemoteStorageException {
        return fetchLogSegment(segment, start, segment.segmentSizeInBytes() - 1);
    }

    @Override
    public InputStream fetchLogSegment(RemoteLogSegmentMetadata segment, int start, int last)
            throws RemoteStorageException {
        return new ByteArrayInputStream(read(path(segment, LOG)), start, last - start + 1);
    }

    @Override
    public InputStream fetchIndex(RemoteLogSegmentMetadata segment, IndexType type) throws RemoteStorageException {
        return new ByteArrayInputStream(read(path(segment, type)));
    }

    @Override
    public void deleteLogSegmentData(RemoteLogSegmentMetadata segment) throws RemoteStorageException {
        try {
            Files.deleteIfExists(path(segment, LOG));
            for (IndexType type : IndexType.values()) {
                Files.deleteIfExists(path(segment, type));
            }
        } catch (IOException e) {
            throw new RemoteStorageException(e);
        }
    }

    @Override
    public void close() {}

    private Path path(RemoteLogSegmentMetadata segment, Object kind) {
        return directory.resolve(segment.startOffset() + "." + segment.remoteLogSegmentId().id() + "." + kind);
    }

    private static byte[] read(Path path) throws RemoteStorageException {
        try {
            return Files.readAllBytes(path);
        } catch (IOException e) {
            throw new RemoteResourceNotFoundException(path.toString(), e);
        }
    }
}
