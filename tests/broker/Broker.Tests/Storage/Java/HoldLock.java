import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/** Locks a file as Kafka's org.apache.kafka.storage.internals.utils.FileLock does, says so, and holds it until its input ends. */
final class HoldLock {
    public static void main(String[] arguments) throws IOException {
        var path = Path.of(arguments[0]);
        try (var channel = FileChannel.open(path, StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE);
                FileLock lock = channel.tryLock()) {
            System.out.println(lock == null ? "refused" : "locked");
            while (System.in.read() >= 0) { }
        }
    }
}
