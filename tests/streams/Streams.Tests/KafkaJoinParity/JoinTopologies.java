import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.*;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.processor.PunctuationType;
import org.apache.kafka.streams.processor.api.ContextualProcessor;
import org.apache.kafka.streams.processor.api.ProcessorContext;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.*;
import org.apache.kafka.streams.test.TestRecord;

/** Records what Kafka Streams makes of random records in each topology of the table below, with what it writes to its internal topics. JoinTopologies.cs has the same table.
 *  java -cp "$KAFKA_LIBS/*" JoinTopologies.java joins.jsonl [NAME...] */
public class JoinTopologies {
    static final ObjectMapper JSON = new ObjectMapper();
    static final Serde<String> S = Serdes.String();
    static final Serde<Long> L = Serdes.Long();
    static final Map<String, Case> CASES = new LinkedHashMap<>();
    static final ValueJoiner<String, String, String> BOTH = (x, y) -> x + "+" + y;

    /** Runs besides the usual two. The seventh has several values of one key and time wait for a partner when a window closes. */
    static final Map<String, List<Integer>> SEEDS = Map.of("three-streams", List.of(1, 2, 7));

    /** inputs: topics that get records; ways: "k" some without key, "v" some without value, "t" many at one time. */
    record Case(String inputs, String ways, Supplier<Topology> build) { }

    static void add(String name, String inputs, String ways, Consumer<StreamsBuilder> build) {
        CASES.put(name, new Case(inputs, ways, () -> { StreamsBuilder builder = new StreamsBuilder(); build.accept(builder); return builder.build(); }));
    }

    static KStream<String, String> stream(StreamsBuilder builder, String topic) { return builder.stream(topic, Consumed.with(S, S)); }

    static KTable<String, String> table(StreamsBuilder builder, String topic) { return builder.table(topic, Consumed.with(S, S)); }

    static KTable<String, String> versioned(StreamsBuilder builder, String topic, long history) {
        return builder.table(topic, Consumed.with(S, S), Materialized.as(Stores.persistentVersionedKeyValueStore("history-" + topic, ms(history))));
    }

    static KStream<String, String> rekeyed(StreamsBuilder builder, String topic) { return stream(builder, topic).selectKey((k, v) -> v == null || v.equals("7") ? null : "n" + number(v) % 3); }

    static long number(String value) { return Long.parseLong(value); }

    static Duration ms(long value) { return Duration.ofMillis(value); }

    static JoinWindows within(long difference, long grace) { return JoinWindows.ofTimeDifferenceAndGrace(ms(difference), ms(grace)); }

    static void streams() {
        StreamJoined<String, String, String> serdes = StreamJoined.with(S, S, S);
        for (String kind : List.of("join", "left-join", "outer-join")) {
            add("stream-stream-" + kind, "a,b", "kv", b -> joined(kind, stream(b, "a"), stream(b, "b"), within(2000, 1000), serdes).to("out"));
            add("stream-stream-" + kind + "-without-grace", "a,b", "", b -> joined(kind, stream(b, "a"), stream(b, "b"), within(900, 0), serdes).to("out"));
            add("stream-stream-" + kind + "-at-one-time", "a,b", "vt", b -> joined(kind, stream(b, "a"), stream(b, "b"), within(1000, 2000), serdes).to("out"));
            add("stream-stream-" + kind + "-before-and-after", "a,b", "", b -> joined(kind, stream(b, "a"), stream(b, "b"), within(0, 500).before(ms(300)).after(ms(4000)), serdes).to("out"));
            add("stream-stream-" + kind + "-only-after", "a,b", "t", b -> joined(kind, stream(b, "a"), stream(b, "b"), within(0, 500).after(ms(4000)).before(ms(-1000)), serdes).to("out"));
            add("stream-stream-" + kind + "-of-new-keys", "a,b", "kv", b -> joined(kind, rekeyed(b, "a"), rekeyed(b, "b"), within(1000, 1000), serdes).to("out"));
            add("stream-stream-" + kind + "-named", "a,b", "", b -> joined(kind, rekeyed(b, "a"), stream(b, "b"), within(1000, 1000), serdes.withName("pair").withStoreName("pairs")).to("out"));
            add("stream-itself-" + kind, "a", "t", b -> { KStream<String, String> a = stream(b, "a"); joined(kind, a, a, within(1000, 500), serdes).to("out"); });
        }
        add("stream-itself-join-of-new-keys", "a", "kv", b -> { KStream<String, String> a = rekeyed(b, "a"); a.join(a, BOTH, within(1000, 500), serdes).to("out"); });
        add("two-joins-of-new-keys", "a,b,c", "kv", b -> { KStream<String, String> a = rekeyed(b, "a"); a.join(table(b, "b"), BOTH, Joined.with(S, S, S)).to("out"); a.leftJoin(rekeyed(b, "c"), BOTH, within(1000, 500), serdes).to("out-2"); });
        add("three-streams", "a,b,c", "", b -> stream(b, "a").join(stream(b, "b"), BOTH, within(3000, 0), serdes).outerJoin(stream(b, "c"), BOTH, within(3000, 500), serdes).to("out"));
        add("stream-stream-join-counted", "a,b", "", b -> stream(b, "a").join(stream(b, "b"), BOTH, within(3000, 0), serdes).groupByKey().count().toStream().to("out", Produced.with(S, L)));
        add("stream-stream-join-with-keys", "a,b", "", b -> stream(b, "a").leftJoin(stream(b, "b"), (k, x, y) -> k + ":" + x + "+" + y, within(3000, 0), serdes).to("out"));
    }

    static KStream<String, String> joined(String kind, KStream<String, String> one, KStream<String, String> other, JoinWindows windows, StreamJoined<String, String, String> options) {
        return kind.equals("join") ? one.join(other, BOTH, windows, options) : kind.equals("left-join") ? one.leftJoin(other, BOTH, windows, options) : one.outerJoin(other, BOTH, windows, options);
    }

    /** Every tenth value names no other key, and k4 is never there. */
    static String foreign(String value) { return value.equals("9") ? null : "k" + number(value) % 5; }

    static void foreignKeys() {
        Materialized<String, String, KeyValueStore<Bytes, byte[]>> kept = Materialized.<String, String, KeyValueStore<Bytes, byte[]>>as("pairs").withValueSerde(S).withKeySerde(S);
        add("foreign-join", "a,b", "kv", b -> table(b, "a").join(table(b, "b"), JoinTopologies::foreign, BOTH).toStream().to("out"));
        add("foreign-left-join", "a,b", "kv", b -> table(b, "a").leftJoin(table(b, "b"), JoinTopologies::foreign, BOTH).toStream().to("out"));
        add("foreign-join-by-key-and-value", "a,b", "v", b -> table(b, "a").join(table(b, "b"), (k, v) -> number(v) > 5 ? k : foreign(v), BOTH).toStream().to("out"));
        add("foreign-left-join-by-key-and-value", "a,b", "v", b -> table(b, "a").leftJoin(table(b, "b"), (k, v) -> number(v) > 5 ? k : foreign(v), BOTH).toStream().to("out"));
        add("foreign-join-named", "a,b", "v", b -> table(b, "a").join(table(b, "b"), JoinTopologies::foreign, BOTH, TableJoined.as("owners")).toStream().to("out"));
        add("foreign-join-kept", "a,b", "v", b -> table(b, "a").join(table(b, "b"), JoinTopologies::foreign, BOTH, kept).toStream().to("out"));
        add("foreign-left-join-counted", "a,b", "v", b -> table(b, "a").leftJoin(table(b, "b"), JoinTopologies::foreign, BOTH).groupBy((k, v) -> KeyValue.pair(v, k), Grouped.with(S, S)).count().toStream().to("out", Produced.with(S, L)));
        add("foreign-join-of-filtered", "a,b", "v", b -> table(b, "a").filter((k, v) -> number(v) > 2).join(table(b, "b").mapValues(v -> v + "!"), JoinTopologies::foreign, BOTH).toStream().to("out"));
        add("foreign-join-with-itself", "a", "v", b -> { KTable<String, String> a = table(b, "a"); a.join(a, JoinTopologies::foreign, BOTH).toStream().to("out"); });
        add("two-foreign-joins", "a,b,c", "v", b -> table(b, "a").join(table(b, "b"), JoinTopologies::foreign, (x, y) -> "" + (number(x) + number(y)) % 10).leftJoin(table(b, "c"), JoinTopologies::foreign, BOTH).toStream().to("out"));
    }

    static void versions() {
        Joined<String, String, String> late = Joined.<String, String, String>with(S, S, S).withGracePeriod(ms(2000));
        add("versioned-table", "a", "kv", b -> versioned(b, "a", 4000).toStream().to("out"));
        add("versioned-table-filter", "a", "v", b -> versioned(b, "a", 4000).filter((k, v) -> number(v) > 4).toStream().to("out"));
        add("versioned-table-map-values", "a", "v", b -> versioned(b, "a", 4000).mapValues(v -> v + "!").toStream().to("out"));
        add("versioned-table-count", "a", "v", b -> versioned(b, "a", 4000).groupBy((k, v) -> KeyValue.pair(v, k), Grouped.with(S, S)).count().toStream().to("out", Produced.with(S, L)));
        add("versioned-table-filter-count", "a", "v", b -> versioned(b, "a", 4000).filter((k, v) -> number(v) > 4).groupBy((k, v) -> KeyValue.pair(v, k), Grouped.with(S, S)).count().toStream().to("out", Produced.with(S, L)));
        add("versioned-reduce", "a", "kv", b -> stream(b, "a").groupByKey().reduce((x, y) -> x + y, Materialized.as(Stores.persistentVersionedKeyValueStore("sums", ms(3000)))).toStream().to("out"));
        for (String kind : List.of("join", "left-join", "outer-join")) {
            add("versioned-table-table-" + kind, "a,b", "v", b -> {
                KTable<String, String> one = versioned(b, "a", 4000);
                KTable<String, String> other = table(b, "b");
                (kind.equals("join") ? one.join(other, BOTH) : kind.equals("left-join") ? one.leftJoin(other, BOTH) : one.outerJoin(other, BOTH)).toStream().to("out");
            });
        }
        add("versioned-foreign-join", "a,b", "v", b -> versioned(b, "a", 4000).join(versioned(b, "b", 4000), JoinTopologies::foreign, BOTH).toStream().to("out"));
        add("stream-versioned-join", "a,b", "kv", b -> stream(b, "a").join(versioned(b, "b", 6000), BOTH, Joined.with(S, S, S)).to("out"));
        add("stream-versioned-left-join", "a,b", "kv", b -> stream(b, "a").leftJoin(versioned(b, "b", 3000), BOTH, Joined.with(S, S, S)).to("out"));
        add("stream-versioned-join-of-mapped", "a,b", "v", b -> stream(b, "a").leftJoin(versioned(b, "b", 9000).mapValues(v -> v + "!"), BOTH, Joined.with(S, S, S)).to("out"));
        add("stream-versioned-join-with-grace", "a,b", "v", b -> stream(b, "a").join(versioned(b, "b", 6000), BOTH, late).to("out"));
        add("stream-versioned-left-join-with-grace", "a,b", "vt", b -> stream(b, "a").leftJoin(versioned(b, "b", 6000), BOTH, late.withName("prices")).to("out"));
        add("stream-versioned-join-with-grace-of-new-keys", "a,b", "v", b -> stream(b, "a").selectKey((k, v) -> v == null ? "k0" : "k" + number(v) % 4).join(versioned(b, "b", 6000), BOTH, late).to("out"));
    }

    static void processors() {
        StoreBuilder<KeyValueStore<String, Long>> counts = Stores.keyValueStoreBuilder(Stores.inMemoryKeyValueStore("counts"), S, L);
        CASES.put("by-hand", new Case("a,b", "", () -> new Topology()
            .addSource("from", S.deserializer(), S.deserializer(), "a", "b")
            .addProcessor("count", () -> new Counter(2000), "from")
            .addStateStore(counts, "count")
            .addProcessor("sign", Sign::new, "count")
            .addSink("totals", "out", S.serializer(), L.serializer(), "count")
            .addSink("signs", "out-2", S.serializer(), S.serializer(), "sign")));
        add("processor", "a", "k", b -> { b.addStateStore(counts); stream(b, "a").process(() -> new Counter(1500), Named.as("counting"), "counts").to("out", Produced.with(S, L)); });
    }

    /** Counts keys, and tells all counts again and again. */
    static class Counter extends ContextualProcessor<String, String, String, Long> {
        final long interval;
        KeyValueStore<String, Long> counts;

        Counter(long interval) { this.interval = interval; }

        @Override public void init(ProcessorContext<String, Long> context) {
            super.init(context);
            counts = context.getStateStore("counts");
            context.schedule(ms(interval), PunctuationType.STREAM_TIME, time -> {
                try (KeyValueIterator<String, Long> all = counts.all()) { while (all.hasNext()) { KeyValue<String, Long> one = all.next(); context.forward(new Record<>(one.key, -one.value, time)); } }
            });
        }

        @Override public void process(Record<String, String> record) {
            if (record.key() == null) return;
            Long before = counts.get(record.key());
            counts.put(record.key(), before == null ? 1 : before + 1);
            if (number(record.value()) > 7) context().forward(record.withValue(counts.get(record.key())));
        }
    }

    static class Sign extends ContextualProcessor<String, Long, String, String> {
        @Override public void process(Record<String, Long> record) { context().forward(record.withValue(record.value() < 0 ? "-" : "+")); }
    }

    public static void main(String[] args) throws Exception {
        streams();
        foreignKeys();
        versions();
        processors();
        List<String> names = args.length > 1 ? Arrays.asList(args).subList(1, args.length) : new ArrayList<>(CASES.keySet());
        List<String> lines = new ArrayList<>();
        for (String name : names) for (int seed : SEEDS.getOrDefault(name, List.of(1, 2))) lines.add(JSON.writeValueAsString(run(name, CASES.get(name), seed)));
        Files.write(Path.of(args[0]), lines);
        System.exit(0);
    }

    static ObjectNode run(String name, Case one, int seed) {
        Properties settings = new Properties();
        settings.put("application.id", "test");
        settings.put("bootstrap.servers", "none:1");
        settings.put("statestore.cache.max.bytes", "0");
        settings.put("default.key.serde", Serdes.StringSerde.class.getName());
        settings.put("default.value.serde", Serdes.StringSerde.class.getName());
        // Kafka Streams looks for closed windows once a second of the clock, which stands still here.
        settings.put("__emit.interval.ms.kstreams.outer.join.spurious.results.fix__", 0L);
        settings.put("state.dir", System.getProperty("java.io.tmpdir") + "/join-topologies-" + ProcessHandle.current().pid());
        Topology topology = one.build().get();
        ObjectNode answer = JSON.createObjectNode().put("topology", name).put("seed", seed);
        if (seed == 1) answer.put("description", topology.describe().toString());
        ArrayNode inputs = answer.putArray("inputs");
        ArrayNode outputs = answer.putArray("outputs");
        Random random = new Random(name.hashCode() * 31L + seed);
        String[] topics = one.inputs().split(",");
        Set<String> written = new TreeSet<>();
        try (TopologyTestDriver driver = new TopologyTestDriver(topology, settings, Instant.ofEpochMilli(1000))) {
            Map<String, TestInputTopic<String, String>> in = new HashMap<>();
            for (String topic : topics) in.put(topic, driver.createInputTopic(topic, new StringSerializer(), new StringSerializer()));
            long time = 10_000;
            for (int i = 0; i < 60; i++) {
                time += random.nextInt(700);
                String topic = topics[random.nextInt(topics.length)];
                String key = one.ways().contains("k") && random.nextInt(12) == 0 ? null : "k" + random.nextInt(4);
                String value = one.ways().contains("v") && random.nextInt(6) == 0 ? null : "" + random.nextInt(10);
                long timestamp = random.nextInt(6) == 0 ? time - random.nextInt(9000) : time;
                if (one.ways().contains("t")) timestamp -= timestamp % 1000;
                inputs.addArray().add(topic).add(key).add(value).add(timestamp);
                in.get(topic).pipeInput(new TestRecord<>(key, value, Instant.ofEpochMilli(timestamp)));
                written.addAll(driver.producedTopicNames());
            }
            for (String topic : written) {
                // The first records of an internal topic show its format.
                int most = !topic.startsWith("test-") ? Integer.MAX_VALUE : seed == 1 ? 12 : 0;
                TestOutputTopic<byte[], byte[]> out = driver.createOutputTopic(topic, new ByteArrayDeserializer(), new ByteArrayDeserializer());
                for (int i = 0; i < most && !out.isEmpty(); i++) {
                    TestRecord<byte[], byte[]> record = out.readRecord();
                    outputs.addArray().add(topic).add(text(record.key())).add(text(record.value())).add(record.timestamp());
                }
            }
        }
        return answer;
    }

    /** Text as it is, other bytes in hexadecimal digits. */
    static String text(byte[] bytes) {
        if (bytes == null) return null;
        for (byte one : bytes) if (one < 32) return "0x" + HexFormat.of().formatHex(bytes);
        return new String(bytes, StandardCharsets.UTF_8);
    }
}
