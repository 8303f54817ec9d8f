import com.sun.management.OperatingSystemMXBean;
import java.lang.management.ManagementFactory;
import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.CountDownLatch;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.processor.StateRestoreListener;

/** The topologies of Load.cs with Kafka Streams and its defaults. Prints seconds, seconds of processor time, and megabytes. */
public class StreamsLoad {
    static int count;
    static long start, cpu;

    public static void main(String[] args) throws Exception {
        int records = Integer.parseInt(args[3]);
        CountDownLatch done = new CountDownLatch(1);
        ForeachAction<String, String> counting = (key, value) -> {
            if (count++ == 0) { start = System.nanoTime(); cpu = cpu(); }
            if (count == records) done.countDown();
        };
        StreamsBuilder builder = new StreamsBuilder();
        KStream<String, String> load = builder.stream("load");
        switch (args[2]) {
            case "filter" -> load.peek(counting).filter((key, value) -> value.startsWith("RED")).to("load-out");
            case "count" -> load.peek(counting).groupByKey().count(Materialized.as("counts"));
            case "sum" -> load.peek(counting).groupByKey().windowedBy(TimeWindows.ofSizeWithNoGrace(Duration.ofMinutes(1)))
                .aggregate(() -> 0L, (key, value, sum) -> sum + Long.parseLong(value, 4, 8, 10), Materialized.with(Serdes.String(), Serdes.Long()));
            case "last" -> load.peek(counting).groupByKey().reduce((old, value) -> value, Materialized.as("last"));
            case "restore" -> load.groupByKey().reduce((old, value) -> value, Materialized.as("last"));
            case "join" -> load.join(builder.<String, String>table("load-table"), (value, other) -> value.substring(0, 8) + other).peek(counting).to("load-out");
            default -> throw new IllegalArgumentException(args[2]);
        }
        Path state = Files.createTempDirectory("streams-load");
        Properties settings = new Properties();
        settings.put("bootstrap.servers", args[0]);
        settings.put("application.id", args[1]);
        settings.put("state.dir", state.toString());
        settings.put("default.key.serde", Serdes.StringSerde.class.getName());
        settings.put("default.value.serde", Serdes.StringSerde.class.getName());
        settings.put("auto.offset.reset", "earliest");
        // Its successor would otherwise wait 45 s until it is taken for dead.
        settings.put("internal.leave.group.on.close", true);
        if (args.length > 4) settings.put("processing.guarantee", "exactly_once_v2");
        try (KafkaStreams streams = new KafkaStreams(builder.build(), settings)) {
            if (args[2].equals("restore")) {
                // Joining the group is no part of restoring.
                streams.setGlobalStateRestoreListener(new StateRestoreListener() {
                    public synchronized void onRestoreStart(TopicPartition partition, String store, long first, long end) {
                        if (start == 0) { start = System.nanoTime(); cpu = cpu(); }
                    }
                    public void onBatchRestored(TopicPartition partition, String store, long last, long restored) { }
                    public void onRestoreEnd(TopicPartition partition, String store, long restored) { }
                });
                streams.setStateListener((next, old) -> { if (next == KafkaStreams.State.RUNNING) done.countDown(); });
            }
            streams.start();
            done.await();
        }
        long memory = Files.readAllLines(Path.of("/proc/self/status")).stream().filter(line -> line.startsWith("VmHWM")).mapToLong(line -> Long.parseLong(line.replaceAll("[^0-9]", "")) / 1024).sum();
        System.out.printf(Locale.ROOT, "%.2f %.2f %d%n", (System.nanoTime() - start) / 1e9, (cpu() - cpu) / 1e9, memory);
        System.exit(0);
    }

    static long cpu() { return ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class).getProcessCpuTime(); }
}
