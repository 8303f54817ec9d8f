import java.time.Instant;
import java.util.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.kstream.Suppressed.BufferConfig;
import org.apache.kafka.streams.state.*;

/** The topologies with windows. Topologies.Windows.cs and Topologies.Suppressed.cs have the same. */
public class WindowTopologies extends RecordTopologies {
    static final Serde<Windowed<String>> TUMBLING = new WindowedSerdes.TimeWindowedSerde<>(S, 5000L);
    static final Serde<Windowed<String>> SESSIONS = new WindowedSerdes.SessionWindowedSerde<>(S);
    static final Reducer<String> JOIN = (x, y) -> x + y;
    /** Many records of one time. */
    static final Times DENSE = new Times(10_000, 3, 20);
    /** Records that lie far apart. */
    static final Times SPARSE = new Times(10_000, 4000, 12_000);
    /** Before the first window ends. */
    static final Times EARLY = new Times(0, 300, 4000);
    /** Without jumps: Kafka Streams loses closed windows when times go further at once than its stores reach back. */
    static final Times STEADY = new Times(10_000, 300, 1000);
    /** The last minute that .NET has a time for. */
    static final Times LAST = new Times(253_402_300_740_000L, 900, 9000);

    static KGroupedStream<String, String> group(StreamsBuilder b, String topic) { return stream(b, topic).groupByKey(); }

    static <T> void write(KTable<Windowed<String>, T> table, Serde<Windowed<String>> keys, Serde<T> values) { table.toStream().to("out", Produced.with(keys, values)); }

    static TimeWindows tumbling(long size, long grace) { return TimeWindows.ofSizeAndGrace(ms(size), ms(grace)); }

    static TimeWindows hopping(long size, long advance, long grace) { return tumbling(size, grace).advanceBy(ms(advance)); }

    static SlidingWindows sliding(long difference, long grace) { return SlidingWindows.ofTimeDifferenceAndGrace(ms(difference), ms(grace)); }

    static SessionWindows sessions(long gap, long grace) { return SessionWindows.ofInactivityGapAndGrace(ms(gap), ms(grace)); }

    static <T> Materialized<String, T, WindowStore<Bytes, byte[]>> kept(Serde<T> values) { return Materialized.with(S, values); }

    static void times() {
        add("tumbling-count", "a", "kv", b -> write(group(b, "a").windowedBy(tumbling(5000, 0)).count(), TUMBLING, L));
        add("tumbling-grace", "a", "", b -> write(group(b, "a").windowedBy(tumbling(5000, 3000)).reduce(JOIN), TUMBLING, S));
        add("tumbling-to-null", "a", "", b -> write(group(b, "a").windowedBy(tumbling(5000, 3000)).aggregate(() -> "", (k, v, all) -> number(v) < 3 ? null : all + v, kept(S)), TUMBLING, S));
        add("hopping-aggregate", "a", "", b -> write(group(b, "a").windowedBy(hopping(5000, 2000, 1000)).aggregate(() -> 0L, (k, v, sum) -> sum + number(v), kept(L)), TUMBLING, L));
        add("hopping-odd", "a", "", b -> write(group(b, "a").windowedBy(hopping(7001, 1999, 500)).reduce(JOIN), TUMBLING, S));
        add("hopping-early", "a", "", EARLY, b -> write(group(b, "a").windowedBy(hopping(7000, 3000, 500)).reduce(JOIN), TUMBLING, S));
        add("hopping-last", "a", "", LAST, b -> write(group(b, "a").windowedBy(hopping(7000, 3000, 500)).reduce(JOIN), TUMBLING, S));
        add("tumbling-long", "a", "", b -> write(group(b, "a").windowedBy(tumbling(315_360_000_000_000L, 86_400_000)).count(), TUMBLING, L));
        add("tumbling-regrouped", "a", "", b -> stream(b, "a").groupBy((k, v) -> v, Grouped.with(S, S)).windowedBy(tumbling(5000, 0)).count()
            .toStream((window, n) -> window.key()).groupByKey(Grouped.with(S, L)).reduce(Math::max).toStream().to("out", Produced.with(S, L)));
        add("unlimited-count", "a", "kv", b -> write(group(b, "a").windowedBy(UnlimitedWindows.of()).count(), TUMBLING, L));
        add("unlimited-start", "a", "", b -> write(group(b, "a").windowedBy(UnlimitedWindows.of().startOn(Instant.ofEpochMilli(20_000))).reduce(JOIN), TUMBLING, S));
        add("sliding-count", "a", "kv", b -> write(group(b, "a").windowedBy(sliding(5000, 0)).count(), TUMBLING, L));
        add("sliding-grace", "a", "v", b -> write(group(b, "a").windowedBy(sliding(5000, 20_000)).reduce(JOIN), TUMBLING, S));
        add("sliding-aggregate", "a", "", SPARSE, b -> write(group(b, "a").windowedBy(sliding(5000, 6000)).aggregate(() -> "", (k, v, all) -> all + v, kept(S)), TUMBLING, S));
        add("sliding-dense", "a", "", DENSE, b -> write(group(b, "a").windowedBy(sliding(10, 100)).aggregate(() -> "", (k, v, all) -> all + v, kept(S)), TUMBLING, S));
        add("sliding-early", "a", "", EARLY, b -> write(group(b, "a").windowedBy(sliding(5000, 20_000)).reduce(JOIN), TUMBLING, S));
        add("sliding-last", "a", "", LAST, b -> write(group(b, "a").windowedBy(sliding(5000, 2000)).reduce(JOIN), TUMBLING, S));
        add("sliding-named", "a", "", b -> write(stream(b, "a").selectKey((k, v) -> v).groupByKey(Grouped.with("groups", S, S)).windowedBy(sliding(5000, 0)).count(Named.as("counting"), Materialized.as("counts")), TUMBLING, L));
        add("sliding-with-options", "a", "", b -> write(group(b, "a").windowedBy(sliding(5000, 0)).count(Materialized.with(S, L)), TUMBLING, L));
    }

    static void sessions() {
        Materialized<String, String, SessionStore<Bytes, byte[]>> kept = Materialized.with(S, S);
        add("session-count", "a", "kv", SPARSE, b -> write(group(b, "a").windowedBy(sessions(5000, 0)).count(), SESSIONS, L));
        add("session-reduce", "a", "v", SPARSE, b -> write(group(b, "a").windowedBy(sessions(4000, 8000)).reduce(JOIN), SESSIONS, S));
        add("session-aggregate", "a", "", SPARSE, b -> write(group(b, "a").windowedBy(sessions(4000, 8000)).aggregate(() -> "", (k, v, all) -> all + v, (k, x, y) -> "(" + x + "|" + y + ")", kept), SESSIONS, S));
        add("session-to-null", "a", "", SPARSE, b -> write(group(b, "a").windowedBy(sessions(4000, 8000)).aggregate(() -> "", (k, v, all) -> number(v) < 3 ? null : all + v, (k, x, y) -> x + y, kept), SESSIONS, S));
        add("session-dense", "a", "", DENSE, b -> write(group(b, "a").windowedBy(sessions(2, 20)).reduce(JOIN), SESSIONS, S));
        add("session-early", "a", "", EARLY, b -> write(group(b, "a").windowedBy(sessions(200, 0)).reduce(JOIN), SESSIONS, S));
        add("session-last", "a", "", LAST, b -> write(group(b, "a").windowedBy(sessions(2000, 1000)).reduce(JOIN), SESSIONS, S));
        add("session-named", "a", "", SPARSE, b -> write(stream(b, "a").selectKey((k, v) -> v).groupByKey(Grouped.with("groups", S, S)).windowedBy(sessions(5000, 0)).count(Named.as("counting"), Materialized.as("counts")), SESSIONS, L));
        add("session-with-options", "a", "", SPARSE, b -> write(group(b, "a").windowedBy(sessions(5000, 0)).count(Materialized.with(S, L)), SESSIONS, L));
        add("session-two-inputs", "a,b", "k", SPARSE, b -> write(stream(b, "a").merge(stream(b, "b")).groupByKey().windowedBy(sessions(2000, 3000)).reduce(JOIN), SESSIONS, S));
    }

    /** What a table with windows can do besides being written. */
    static void windowedTables() {
        add("tumbling-grouped", "a", "", b -> group(b, "a").windowedBy(tumbling(5000, 3000)).count().groupBy((w, n) -> KeyValue.pair(w.key(), n), Grouped.with(S, L)).reduce(Long::sum, (x, y) -> x - y).toStream().to("out", Produced.with(S, L)));
        add("sliding-grouped", "a", "", b -> group(b, "a").windowedBy(sliding(5000, 3000)).count().groupBy((w, n) -> KeyValue.pair(w.key(), n), Grouped.with(S, L)).reduce(Long::sum, (x, y) -> x - y).toStream().to("out", Produced.with(S, L)));
        add("session-grouped", "a", "", SPARSE, b -> group(b, "a").windowedBy(sessions(4000, 8000)).count().groupBy((w, n) -> KeyValue.pair(w.key(), n), Grouped.with(S, L)).reduce(Long::sum, (x, y) -> x - y).toStream().to("out", Produced.with(S, L)));
        add("session-dense-grouped", "a", "", DENSE, b -> group(b, "a").windowedBy(sessions(2, 20)).count().groupBy((w, n) -> KeyValue.pair(w.key(), n), Grouped.with(S, L)).reduce(Long::sum, (x, y) -> x - y).toStream().to("out", Produced.with(S, L)));
        add("tumbling-grouped-by-window", "a", "", b -> write(group(b, "a").windowedBy(tumbling(5000, 3000)).count().groupBy((w, n) -> KeyValue.pair(new Windowed<>("all", w.window()), n), Grouped.with(TUMBLING, L)).reduce(Long::sum, (x, y) -> x - y), TUMBLING, L));
        add("tumbling-joined", "a,b", "", b -> write(group(b, "a").windowedBy(tumbling(5000, 3000)).count().join(group(b, "b").windowedBy(tumbling(5000, 3000)).reduce(JOIN), (x, y) -> x + ":" + y), TUMBLING, S));
        add("session-joined", "a,b", "", SPARSE, b -> write(group(b, "a").windowedBy(sessions(30_000, 3000)).reduce(JOIN).outerJoin(group(b, "b").windowedBy(sessions(30_000, 3000)).reduce(JOIN), (x, y) -> x + ":" + y), SESSIONS, S));
        add("tumbling-filtered", "a", "", b -> write(group(b, "a").windowedBy(tumbling(5000, 3000)).count().filter((w, n) -> n > 1).mapValues(n -> n * 10, Materialized.with(TUMBLING, L)), TUMBLING, L));
        add("tumbling-kept", "a", "", b -> write(group(b, "a").windowedBy(tumbling(5000, 3000)).count().mapValues(n -> n * 10, Materialized.<Windowed<String>, Long, KeyValueStore<Bytes, byte[]>>as("tens").withKeySerde(TUMBLING).withValueSerde(L)), TUMBLING, L));
    }

    static void onClose() {
        add("close-tumbling", "a", "kv", b -> write(group(b, "a").windowedBy(tumbling(5000, 0)).emitStrategy(EmitStrategy.onWindowClose()).count(), TUMBLING, L));
        add("close-grace", "a", "", STEADY, b -> write(group(b, "a").windowedBy(tumbling(2000, 3000)).emitStrategy(EmitStrategy.onWindowClose()).reduce(JOIN), TUMBLING, S));
        add("close-hopping", "a", "", b -> write(group(b, "a").windowedBy(hopping(5000, 1500, 1000)).emitStrategy(EmitStrategy.onWindowClose()).reduce(JOIN), TUMBLING, S));
        add("close-early", "a", "", EARLY, b -> write(group(b, "a").windowedBy(hopping(2000, 700, 100)).emitStrategy(EmitStrategy.onWindowClose()).reduce(JOIN), TUMBLING, S));
        add("close-sliding", "a", "v", b -> write(group(b, "a").windowedBy(sliding(3000, 2000)).emitStrategy(EmitStrategy.onWindowClose()).reduce(JOIN), TUMBLING, S));
        add("close-sliding-early", "a", "", EARLY, b -> write(group(b, "a").windowedBy(sliding(1000, 500)).emitStrategy(EmitStrategy.onWindowClose()).reduce(JOIN), TUMBLING, S));
        add("close-session", "a", "kv", SPARSE, b -> write(group(b, "a").windowedBy(sessions(4000, 3000)).emitStrategy(EmitStrategy.onWindowClose()).count(), SESSIONS, L));
        add("close-session-dense", "a", "", DENSE, b -> write(group(b, "a").windowedBy(sessions(2, 25)).emitStrategy(EmitStrategy.onWindowClose()).reduce(JOIN), SESSIONS, S));
        add("close-grouped", "a", "", STEADY, b -> group(b, "a").windowedBy(tumbling(2000, 1000)).emitStrategy(EmitStrategy.onWindowClose()).count().groupBy((w, n) -> KeyValue.pair(w.key(), n), Grouped.with(S, L)).reduce(Long::sum, (x, y) -> x - y).toStream().to("out", Produced.with(S, L)));
    }

    static void suppressed() {
        Suppressed<Windowed<?>> close = Suppressed.untilWindowCloses(BufferConfig.unbounded());
        add("suppress-tumbling", "a", "", b -> write(group(b, "a").windowedBy(tumbling(5000, 1000)).count().suppress(close), TUMBLING, L));
        add("suppress-hopping", "a", "", b -> write(group(b, "a").windowedBy(hopping(5000, 1500, 1000)).reduce(JOIN).suppress(close), TUMBLING, S));
        add("suppress-sliding", "a", "", b -> write(group(b, "a").windowedBy(sliding(3000, 1000)).reduce(JOIN).suppress(close), TUMBLING, S));
        add("suppress-session", "a", "", SPARSE, b -> write(group(b, "a").windowedBy(sessions(4000, 1000)).reduce(JOIN).suppress(close), SESSIONS, S));
        add("suppress-filtered", "a", "", b -> write(group(b, "a").windowedBy(tumbling(5000, 1000)).count().filter((w, n) -> n > 1).suppress(close), TUMBLING, L));
        add("suppress-named", "a", "", b -> write(group(b, "a").windowedBy(tumbling(5000, 1000)).count().suppress(close.withName("last")), TUMBLING, L));
        add("suppress-grouped-by-window", "a", "", b -> write(group(b, "a").windowedBy(tumbling(5000, 1000)).count().groupBy((w, n) -> KeyValue.pair(new Windowed<>("all", w.window()), n), Grouped.with(TUMBLING, L)).reduce(Long::sum, (x, y) -> x - y).suppress(close), TUMBLING, L));
        add("limit", "a", "kv", b -> table(b, "a").suppress(Suppressed.untilTimeLimit(ms(3000), BufferConfig.unbounded())).toStream().to("out"));
        add("limit-zero", "a", "v", b -> table(b, "a").suppress(Suppressed.untilTimeLimit(ms(0), BufferConfig.unbounded())).toStream().to("out"));
        add("limit-records", "a", "v", b -> table(b, "a").suppress(Suppressed.untilTimeLimit(ms(60_000), BufferConfig.maxRecords(2).emitEarlyWhenFull())).toStream().to("out"));
        add("limit-bytes", "a", "v", b -> table(b, "a").suppress(Suppressed.untilTimeLimit(ms(60_000), BufferConfig.maxBytes(100).emitEarlyWhenFull())).toStream().to("out"));
        add("limit-named", "a", "", b -> group(b, "a").count().suppress(Suppressed.<String>untilTimeLimit(ms(2000), BufferConfig.unbounded()).withName("slow")).toStream().to("out", Produced.with(S, L)));
        add("limit-not-logged", "a", "", b -> group(b, "a").count().suppress(Suppressed.untilTimeLimit(ms(2000), BufferConfig.unbounded().withLoggingDisabled())).toStream().to("out", Produced.with(S, L)));
        add("limit-grouped", "a", "v", b -> table(b, "a").suppress(Suppressed.untilTimeLimit(ms(3000), BufferConfig.unbounded())).groupBy((k, v) -> KeyValue.pair(number(v) > 4 ? "large" : "small", number(v)), Grouped.with(S, L))
            .reduce(Long::sum, (x, y) -> x - y).toStream().to("out", Produced.with(S, L)));
        add("limit-joined", "a,b", "v", b -> table(b, "a").suppress(Suppressed.untilTimeLimit(ms(3000), BufferConfig.unbounded())).join(table(b, "b"), (x, y) -> x + "+" + y).toStream().to("out", Produced.with(S, S)));
    }

    static void cogrouped() {
        Aggregator<String, String, String> plain = (k, v, all) -> all + v;
        Aggregator<String, String, String> marked = (k, v, all) -> all + "(" + v + ")";
        Materialized<String, String, SessionStore<Bytes, byte[]>> sessions = Materialized.with(S, S);
        add("cogroup", "a,b", "kv", b -> group(b, "a").cogroup(plain).cogroup(group(b, "b"), marked).aggregate(() -> "", Materialized.with(S, S)).toStream().to("out"));
        add("cogroup-one", "a", "", b -> group(b, "a").cogroup(plain).aggregate(() -> "", Materialized.with(S, S)).toStream().to("out"));
        add("cogroup-three", "a,b,c", "", b -> group(b, "a").cogroup(plain).cogroup(group(b, "b"), marked).cogroup(group(b, "c"), (k, v, all) -> number(v) < 3 ? null : all + v).aggregate(() -> "", Named.as("all"), Materialized.as("alls")).toStream().to("out"));
        add("cogroup-of-new-keys", "a,b", "", b -> stream(b, "a").groupBy((k, v) -> "k" + number(v) % 4).cogroup(plain).cogroup(group(b, "b"), marked).aggregate(() -> "", Materialized.with(S, S)).toStream().to("out"));
        add("cogroup-of-named-groups", "a,b", "", b -> stream(b, "a").groupBy((k, v) -> v, Grouped.with("one", S, S)).cogroup(plain).cogroup(stream(b, "b").groupBy((k, v) -> v, Grouped.with("two", S, S)), marked).aggregate(() -> "", Materialized.with(S, S)).toStream().to("out"));
        add("cogroup-grouped", "a,b", "", b -> group(b, "a").<Long>cogroup((k, v, sum) -> sum + number(v)).cogroup(group(b, "b"), (k, v, sum) -> sum - number(v)).aggregate(() -> 0L, Materialized.with(S, L))
            .groupBy((k, n) -> KeyValue.pair(n % 2 == 0 ? "even" : "odd", n), Grouped.with(S, L)).reduce(Long::sum, (x, y) -> x - y).toStream().to("out", Produced.with(S, L)));
        add("cogroup-tumbling", "a,b", "k", b -> write(group(b, "a").cogroup(plain).cogroup(group(b, "b"), marked).windowedBy(tumbling(5000, 2000)).aggregate(() -> "", kept(S)), TUMBLING, S));
        add("cogroup-sliding", "a,b", "v", b -> write(group(b, "a").cogroup(plain).cogroup(group(b, "b"), marked).windowedBy(sliding(3000, 2000)).aggregate(() -> "", Named.as("all"), kept(S)), TUMBLING, S));
        add("cogroup-session", "a,b", "", SPARSE, b -> write(group(b, "a").cogroup(plain).cogroup(group(b, "b"), marked).windowedBy(sessions(3000, 5000)).aggregate(() -> "", (k, x, y) -> x + "|" + y, sessions), SESSIONS, S));
        add("cogroup-suppressed", "a,b", "", b -> write(group(b, "a").cogroup(plain).cogroup(group(b, "b"), marked).windowedBy(tumbling(5000, 2000)).aggregate(() -> "", kept(S)).suppress(Suppressed.untilWindowCloses(BufferConfig.unbounded())), TUMBLING, S));
    }

    public static void main(String[] args) throws Exception {
        CHANGELOGS = true;
        times();
        sessions();
        windowedTables();
        onClose();
        suppressed();
        cogrouped();
        record(args);
    }
}
