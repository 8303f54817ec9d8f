import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.LongDeserializer;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.processor.api.ContextualProcessor;
import org.apache.kafka.streams.processor.api.Record;

/** A Kafka Streams application that counts the values of the topic "words" into "counts", exactly once. */
public class Counting {
    public static void main(String[] arguments) throws Exception {
        if (arguments[0].equals("run")) {
            run(arguments[1], arguments[2], arguments[3]);
        } else {
            check(arguments[1], Integer.parseInt(arguments[2]));
        }
    }

    /** Runs until its input ends. */
    private static void run(String address, String directory, String endpoint) throws Exception {
        var settings = new Properties();
        settings.putAll(Map.of(
            "bootstrap.servers", address, "application.id", "counting", "group.protocol", "streams",
            "processing.guarantee", "exactly_once_v2", "state.dir", directory, "application.server", endpoint,
            "statestore.cache.max.bytes", "0",
            "default.key.serde", Serdes.StringSerde.class, "default.value.serde", Serdes.StringSerde.class));
        var builder = new StreamsBuilder();
        var words = builder.<String, String>stream("words");
        words.process(() -> new ContextualProcessor<String, String, Void, Void>() {
            @Override
            public void process(Record<String, String> record) {
                context().recordMetadata().ifPresent(source -> System.out.println(source.partition() + " " + source.offset()));
            }
        });
        words.groupBy((key, word) -> word).count().toStream()
            .to("counts", Produced.with(Serdes.String(), Serdes.Long()));
        try (var streams = new KafkaStreams(builder.build(), settings)) {
            streams.start();
            System.in.readAllBytes();
        }
    }

    /** Reads that many committed counts, and fails unless those of each word are 1, 2, 3 and so on. */
    private static void check(String address, int records) {
        Map<String, Object> settings = Map.of("bootstrap.servers", address, "isolation.level", "read_committed", "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new LongDeserializer())) {
            consumer.assign(List.of(new TopicPartition("counts", 0)));
            var counts = new HashMap<String, Long>();
            for (int read = 0; read < records;) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    read++;
                    if (!counts.merge(record.key(), 1L, Long::sum).equals(record.value())) {
                        throw new IllegalStateException(record + " should have the count " + counts.get(record.key()));
                    }
                }
            }

            System.out.println(counts.values().stream().distinct().toList());
        }
    }
}
