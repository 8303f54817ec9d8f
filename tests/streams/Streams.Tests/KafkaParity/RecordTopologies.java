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
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.test.TestRecord;

/** Records what Kafka Streams makes of random records in each topology of the table below, one run a line. Topologies.cs has the same table for Milena.Streams.
 *  javac -cp "$KAFKA_LIBS/*" -d /tmp/topologies *.java && java -cp "/tmp/topologies:$KAFKA_LIBS/*" RecordTopologies answers.jsonl [NAME...]
 *  Other groups have a class and a file of answers each: WindowTopologies windows.jsonl */
public class RecordTopologies {
    static final ObjectMapper JSON = new ObjectMapper();
    static final Serde<String> S = Serdes.String();
    static final Serde<Long> L = Serdes.Long();
    /** Whether answers tell what the topics of state stores hold. */
    static boolean CHANGELOGS = false;
    static final Map<String, Case> CASES = new LinkedHashMap<>();

    /** inputs: topics that get records; nulls: "k" some without key, "v" some without value. */
    record Case(String inputs, String nulls, Times times, Consumer<StreamsBuilder> build) { }

    /** Of records, in milliseconds: the first, the longest time between two, and how late some are at most. */
    record Times(long start, int step, int late) { }

    static void add(String name, String inputs, String nulls, Consumer<StreamsBuilder> build) { add(name, inputs, nulls, new Times(10_000, 900, 9000), build); }

    static void add(String name, String inputs, String nulls, Times times, Consumer<StreamsBuilder> build) { CASES.put(name, new Case(inputs, nulls, times, build)); }

    static KStream<String, String> stream(StreamsBuilder builder, String topic) { return builder.stream(topic, Consumed.with(S, S)); }

    static KTable<String, String> table(StreamsBuilder builder, String topic) { return builder.table(topic, Consumed.with(S, S)); }

    static long number(String value) { return Long.parseLong(value); }

    static Duration ms(long value) { return Duration.ofMillis(value); }

    static void stateless() {
        add("filter", "a", "", b -> stream(b, "a").filter((k, v) -> number(v) > 4).to("out"));
        add("filter-not", "a", "k", b -> stream(b, "a").filterNot((k, v) -> number(v) > 4).to("out"));
        add("map", "a", "", b -> stream(b, "a").map((k, v) -> KeyValue.pair(v, k)).to("out", Produced.with(S, S)));
        add("map-values", "a", "v", b -> stream(b, "a").mapValues((k, v) -> k + "=" + v).to("out", Produced.with(S, S)));
        add("select-key", "a", "v", b -> stream(b, "a").selectKey((k, v) -> v == null ? k : v).to("out", Produced.with(S, S)));
        add("flat-map", "a", "", b -> stream(b, "a").flatMap((k, v) -> List.of(KeyValue.pair(v, k), KeyValue.pair(k, v))).to("out", Produced.with(S, S)));
        add("flat-map-values", "a", "", b -> stream(b, "a").flatMapValues(v -> number(v) % 2 == 0 ? List.of(v, v + v) : List.of()).to("out", Produced.with(S, S)));
        add("merge", "a,b", "k", b -> stream(b, "a").merge(stream(b, "b")).to("out", Produced.with(S, S)));
        add("split", "a", "", b -> {
            Map<String, KStream<String, String>> parts = stream(b, "a").split().branch((k, v) -> number(v) < 3).branch((k, v) -> number(v) < 6).defaultBranch();
            parts.forEach((name, part) -> part.to("out-" + name.charAt(name.length() - 1), Produced.with(S, S)));
        });
        add("repartition", "a", "kv", b -> stream(b, "a").repartition(Repartitioned.with(S, S)).to("out"));
        add("topic-by-record", "a", "", b -> stream(b, "a").to((k, v, context) -> "out-" + v));
        add("two-sinks", "a", "", b -> { KStream<String, String> a = stream(b, "a"); a.to("out"); a.mapValues(v -> v + "!").to("out-2", Produced.with(S, S)); });
    }

    static void aggregates() {
        add("count", "a", "kv", b -> stream(b, "a").groupByKey().count().toStream().to("out", Produced.with(S, L)));
        add("count-of-new-keys", "a", "k", b -> stream(b, "a").groupBy((k, v) -> v, Grouped.with(S, S)).count().toStream().to("out", Produced.with(S, L)));
        add("count-named", "a", "", b -> stream(b, "a").selectKey((k, v) -> v).groupByKey(Grouped.with("groups", S, S)).count(Named.as("counting"), Materialized.as("counts")).toStream(Named.as("changes")).to("out", Produced.with(S, L)));
        add("count-with-options", "a", "", b -> stream(b, "a").groupByKey().count(Materialized.with(S, L)).toStream().to("out", Produced.with(S, L)));
        add("reduce", "a", "kv", b -> stream(b, "a").groupByKey().reduce((x, y) -> x + y).toStream().to("out"));
        add("aggregate", "a", "kv", b -> stream(b, "a").groupByKey().aggregate(() -> 100L, (k, v, sum) -> sum + number(v), Materialized.with(S, L)).toStream().to("out", Produced.with(S, L)));
        add("aggregate-to-null", "a", "", b -> stream(b, "a").groupByKey().aggregate(() -> "", (k, v, all) -> number(v) == 0 ? null : all + v, Materialized.with(S, S)).toStream().to("out"));
        add("sum-of-counts", "a", "", b -> stream(b, "a").groupByKey().count().groupBy((k, n) -> KeyValue.pair(n % 2 == 0 ? "even" : "odd", n), Grouped.with(S, L))
            .aggregate(() -> 0L, (k, n, sum) -> sum + n, (k, n, sum) -> sum - n, Materialized.with(S, L)).toStream().to("out", Produced.with(S, L)));
        add("two-aggregates-of-new-keys", "a", "", b -> {
            KGroupedStream<String, String> group = stream(b, "a").groupBy((k, v) -> v, Grouped.with(S, S));
            group.count().toStream().to("out", Produced.with(S, L));
            group.reduce((x, y) -> x + y).toStream().to("out-2");
        });
    }

    static void tables() {
        add("table", "a", "kv", b -> table(b, "a").toStream().to("out"));
        add("table-stored", "a", "kv", b -> b.table("a", Consumed.with(S, S), Materialized.as("all")).toStream().to("out"));
        add("table-filter", "a", "v", b -> table(b, "a").filter((k, v) -> number(v) > 4).toStream().to("out"));
        add("table-filter-stored", "a", "v", b -> b.table("a", Consumed.with(S, S), Materialized.as("all")).filter((k, v) -> number(v) > 4).toStream().to("out"));
        add("table-filter-kept", "a", "v", b -> table(b, "a").filter((k, v) -> number(v) > 4, Materialized.as("large")).toStream().to("out"));
        add("table-filter-not", "a", "v", b -> table(b, "a").filterNot((k, v) -> number(v) > 4).toStream().to("out"));
        add("table-map-values", "a", "v", b -> table(b, "a").mapValues((k, v) -> k + v).toStream().to("out", Produced.with(S, S)));
        add("table-map-values-kept", "a", "v", b -> table(b, "a").mapValues(v -> number(v) == 3 ? null : v + v, Materialized.<String, String, org.apache.kafka.streams.state.KeyValueStore<org.apache.kafka.common.utils.Bytes, byte[]>>as("twice").withValueSerde(S)).toStream().to("out"));
        add("table-group-count", "a", "v", b -> table(b, "a").groupBy((k, v) -> KeyValue.pair(v, k), Grouped.with(S, S)).count().toStream().to("out", Produced.with(S, L)));
        add("table-group-reduce", "a", "v", b -> table(b, "a").groupBy((k, v) -> KeyValue.pair(number(v) > 4 ? "large" : "small", number(v)), Grouped.with(S, L))
            .reduce(Long::sum, (x, y) -> x - y).toStream().to("out", Produced.with(S, L)));
        add("table-group-of-filtered", "a", "v", b -> table(b, "a").filter((k, v) -> number(v) > 2).mapValues(v -> v + "0").groupBy((k, v) -> KeyValue.pair(v, k), Grouped.with(S, S)).count().toStream().to("out", Produced.with(S, L)));
        add("to-table", "a", "kv", b -> stream(b, "a").toTable().toStream().to("out"));
        add("to-table-of-new-keys", "a", "", b -> stream(b, "a").selectKey((k, v) -> v).toTable(Materialized.with(S, S)).toStream().to("out"));
    }

    static void tableJoins() {
        for (String kind : List.of("join", "left-join", "outer-join")) {
            ValueJoiner<String, String, String> both = (x, y) -> x + "+" + y;
            add("table-table-" + kind, "a,b", "v", b -> joined(kind, table(b, "a"), table(b, "b"), both).toStream().to("out", Produced.with(S, S)));
            add("table-table-" + kind + "-grouped", "a,b", "v", b -> joined(kind, table(b, "a"), table(b, "b"), both).groupBy((k, v) -> KeyValue.pair(v, k), Grouped.with(S, S)).count().toStream().to("out", Produced.with(S, L)));
        }
        add("table-table-join-kept", "a,b", "v", b -> table(b, "a").join(table(b, "b"), (x, y) -> x + y, Materialized.<String, String, org.apache.kafka.streams.state.KeyValueStore<org.apache.kafka.common.utils.Bytes, byte[]>>as("both").withValueSerde(S)).toStream().to("out"));
        add("three-tables", "a,b,c", "v", b -> table(b, "a").join(table(b, "b"), (x, y) -> x + y).leftJoin(table(b, "c"), (x, y) -> x + y).toStream().to("out", Produced.with(S, S)));
        add("stream-table-join", "a,b", "kv", b -> stream(b, "a").join(table(b, "b"), (x, y) -> x + "+" + y).to("out", Produced.with(S, S)));
        add("stream-table-left-join", "a,b", "kv", b -> stream(b, "a").leftJoin(table(b, "b"), (x, y) -> x + "+" + y).to("out", Produced.with(S, S)));
        add("stream-table-join-of-new-keys", "a,b", "", b -> stream(b, "a").selectKey((k, v) -> "k" + number(v) % 4).join(table(b, "b"), (x, y) -> x + "+" + y, Joined.with(S, S, S)).to("out", Produced.with(S, S)));
        add("stream-global-join", "a,b", "v", b -> stream(b, "a").join(b.globalTable("b", Consumed.with(S, S)), (k, v) -> v == null ? null : "k" + number(v) % 4, (x, y) -> x + "+" + y).to("out", Produced.with(S, S)));
        add("stream-global-left-join", "a,b", "kv", b -> stream(b, "a").leftJoin(b.globalTable("b", Consumed.with(S, S)), (k, v) -> v == null ? null : "k" + number(v) % 4, (x, y) -> x + "+" + y).to("out", Produced.with(S, S)));
    }

    static KTable<String, String> joined(String kind, KTable<String, String> one, KTable<String, String> other, ValueJoiner<String, String, String> both) {
        return kind.equals("join") ? one.join(other, both) : kind.equals("left-join") ? one.leftJoin(other, both) : one.outerJoin(other, both);
    }

    public static void main(String[] args) throws Exception {
        stateless();
        aggregates();
        tables();
        tableJoins();
        record(args);
    }

    static void record(String[] args) throws Exception {
        List<String> names = args.length > 1 ? Arrays.asList(args).subList(1, args.length) : new ArrayList<>(CASES.keySet());
        List<String> lines = new ArrayList<>();
        for (String name : names) for (int seed = 1; seed <= 2; seed++) lines.add(JSON.writeValueAsString(run(name, CASES.get(name), seed)));
        Files.write(Path.of(args[0]), lines);
        System.exit(0);
    }

    static ObjectNode run(String name, Case one, int seed) throws Exception {
        StreamsBuilder builder = new StreamsBuilder();
        one.build().accept(builder);
        Properties settings = new Properties();
        settings.put("application.id", "test");
        settings.put("bootstrap.servers", "none:1");
        settings.put("statestore.cache.max.bytes", "0");
        settings.put("default.key.serde", Serdes.StringSerde.class.getName());
        settings.put("default.value.serde", Serdes.StringSerde.class.getName());
        settings.put("__emit.interval.ms.kstreams.windowed.aggregation__", 0L);
        settings.put("state.dir", System.getProperty("java.io.tmpdir") + "/record-topologies-" + ProcessHandle.current().pid());
        Topology topology = builder.build();
        ObjectNode answer = JSON.createObjectNode().put("topology", name).put("seed", seed);
        if (seed == 1) answer.put("description", topology.describe().toString().replaceAll("extractor class: [^)]*", "extractor class: a function"));
        ArrayNode inputs = answer.putArray("inputs");
        ArrayNode outputs = answer.putArray("outputs");
        Random random = new Random(name.hashCode() * 31L + seed);
        String[] topics = one.inputs().split(",");
        Set<String> written = new TreeSet<>();
        try (TopologyTestDriver driver = new TopologyTestDriver(topology, settings, Instant.ofEpochMilli(1000))) {
            Map<String, TestInputTopic<String, String>> in = new HashMap<>();
            for (String topic : topics) in.put(topic, driver.createInputTopic(topic, new StringSerializer(), new StringSerializer()));
            long time = one.times().start();
            for (int i = 0; i < 60; i++) {
                time += random.nextInt(one.times().step());
                String topic = topics[random.nextInt(topics.length)];
                String key = one.nulls().contains("k") && random.nextInt(12) == 0 ? null : "k" + random.nextInt(4);
                String value = one.nulls().contains("v") && random.nextInt(6) == 0 ? null : "" + random.nextInt(10);
                long timestamp = random.nextInt(6) == 0 ? Math.max(0, time - random.nextInt(one.times().late())) : time;
                inputs.addArray().add(topic).add(key).add(value).add(timestamp);
                in.get(topic).pipeInput(new TestRecord<>(key, value, Instant.ofEpochMilli(timestamp)));
                written.addAll(driver.producedTopicNames());
            }
            ObjectNode changelogs = CHANGELOGS ? answer.putObject("changelogs") : null;
            for (String topic : written) {
                if (CHANGELOGS && topic.endsWith("-changelog")) changelogs.set(topic, compacted(driver, topic));
                if (topic.endsWith("-repartition") || topic.endsWith("-changelog")) continue;
                TestOutputTopic<byte[], byte[]> out = driver.createOutputTopic(topic, new ByteArrayDeserializer(), new ByteArrayDeserializer());
                while (!out.isEmpty()) {
                    TestRecord<byte[], byte[]> record = out.readRecord();
                    outputs.addArray().add(topic).add(text(record.key())).add(text(record.value())).add(record.timestamp());
                }
            }
        }
        return answer;
    }

    /** What a compacted topic still has: the last value of each key. */
    static ObjectNode compacted(TopologyTestDriver driver, String topic) throws Exception {
        java.lang.reflect.Method read = TopologyTestDriver.class.getDeclaredMethod("readRecord", String.class);
        read.setAccessible(true);
        Map<String, String> values = new TreeMap<>();
        for (ProducerRecord<?, ?> record; (record = (ProducerRecord<?, ?>) read.invoke(driver, topic)) != null; ) {
            String key = HexFormat.of().formatHex((byte[]) record.key());
            if (record.value() == null) values.remove(key); else values.put(key, HexFormat.of().formatHex((byte[]) record.value()));
        }
        ObjectNode all = JSON.createObjectNode();
        values.forEach(all::put);
        return all;
    }

    /** Text as it is, other bytes in hexadecimal digits. */
    static String text(byte[] bytes) {
        if (bytes == null) return null;
        for (byte one : bytes) if (one < 32) return "0x" + HexFormat.of().formatHex(bytes);
        return new String(bytes, StandardCharsets.UTF_8);
    }
}
