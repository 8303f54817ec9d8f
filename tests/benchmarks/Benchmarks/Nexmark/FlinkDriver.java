import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.*;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.flink.api.common.JobID;
import org.apache.flink.api.connector.sink2.Sink;
import org.apache.flink.api.connector.sink2.SinkWriter;
import org.apache.flink.api.connector.sink2.WriterInitContext;
import org.apache.flink.configuration.ConfigOption;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.runtime.jobgraph.JobGraph;
import org.apache.flink.runtime.minicluster.MiniCluster;
import org.apache.flink.runtime.minicluster.MiniClusterConfiguration;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.table.api.EnvironmentSettings;
import org.apache.flink.table.api.TableDescriptor;
import org.apache.flink.table.api.bridge.java.StreamTableEnvironment;
import org.apache.flink.table.connector.ChangelogMode;
import org.apache.flink.table.connector.sink.DynamicTableSink;
import org.apache.flink.table.connector.sink.SinkV2Provider;
import org.apache.flink.table.connector.source.DynamicTableSource;
import org.apache.flink.table.connector.source.LookupTableSource;
import org.apache.flink.table.connector.source.lookup.LookupFunctionProvider;
import org.apache.flink.table.data.*;
import org.apache.flink.table.factories.DynamicTableSinkFactory;
import org.apache.flink.table.factories.DynamicTableSourceFactory;
import org.apache.flink.table.functions.FunctionContext;
import org.apache.flink.table.functions.LookupFunction;
import org.apache.flink.table.runtime.generated.CompileUtils;
import org.apache.flink.table.types.logical.LogicalType;
import org.apache.flink.types.RowKind;
import sun.misc.Unsafe;

/**
 * Runs a Flink cluster in this process. The arguments are its settings, as name=value. Each line of the input is a command with fields
 * between tabs, and gets one line that starts with "ok" or "error". Planning is a command of its own, so that the caller can leave it out
 * of a measurement.
 */
public final class FlinkDriver {
    /** Null while results are discarded. The tasks run in this process, so they see it. */
    private static volatile Result result;

    private static final Map<Object, Object> generatedClasses = new ConcurrentHashMap<>();

    private static JobGraph job;

    public static void main(String[] arguments) throws Exception {
        var settings = new Configuration();
        for (var argument : arguments) {
            settings.setString(argument.split("=", 2)[0], argument.split("=", 2)[1]);
        }

        shareGeneratedClasses();
        var environment = StreamExecutionEnvironment.createLocalEnvironment(1, settings);
        var tables = StreamTableEnvironment.create(
            environment, EnvironmentSettings.newInstance().inStreamingMode().withConfiguration(settings).build());
        var layout = new MiniClusterConfiguration.Builder().setConfiguration(settings).setCommonBindAddress("127.0.0.1").build();
        try (var cluster = new MiniCluster(layout)) {
            cluster.start();
            var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
            for (var line = input.readLine(); line != null; line = input.readLine()) {
                try {
                    System.out.println("ok " + execute(line.split("\t"), environment, tables, cluster));
                } catch (Exception error) {
                    Throwable cause = error;
                    while (cause.getCause() != null) {
                        cause = cause.getCause();
                    }

                    System.out.println("error " + cause.toString().replaceAll("\\s+", " "));
                }
            }
        }
    }

    private static String execute(String[] command, StreamExecutionEnvironment environment, StreamTableEnvironment tables, MiniCluster cluster)
        throws Exception {
        switch (command[0]) {
            case "define" -> tables.executeSql(command[1]);
            case "plan" -> {
                generatedClasses.clear();
                var query = tables.sqlQuery(command[1]);
                var sink = TableDescriptor.forConnector("nexmark");
                if (command.length > 2) {
                    var columns = query.getResolvedSchema().getColumnNames();
                    sink = TableDescriptor.forConnector("filesystem").format("csv").option("path", command[2])
                        .partitionedBy(columns.get(columns.size() - 2), columns.get(columns.size() - 1));
                }

                tables.createStatementSet().add(query.insertInto(sink.build())).attachAsDataStream();
                job = environment.getStreamGraph().getJobGraph();
            }
            case "digest" -> {
                try {
                    result = new Result(Integer.parseInt(command[1]));
                    run(cluster);
                    return result.digest();
                } finally {
                    result = null;
                }
            }
            // Returns to the system what the planner and earlier jobs have used.
            case "collect" -> System.gc();
            case "run" -> run(cluster);
            default -> throw new IllegalArgumentException("Unknown command " + command[0]);
        }

        return "";
    }

    private static void run(MiniCluster cluster) throws Exception {
        job.setJobID(new JobID());
        cluster.executeJobBlocking(job);
    }

    /**
     * Flink caches the classes that it generates for a query by class loader, and each job has its own. The second run would then spend much
     * of its time on JIT compilation, which a long job does only once. This replaces the cache with one whose key is the source code alone.
     */
    private static void shareGeneratedClasses() throws Exception {
        var cache = Class.forName(CompileUtils.class.getName()).getDeclaredField("COMPILED_CLASS_CACHE");
        var code = Class.forName(CompileUtils.class.getName() + "$ClassKey").getDeclaredField("code");
        var unsafeField = Unsafe.class.getDeclaredField("theUnsafe");
        code.setAccessible(true);
        unsafeField.setAccessible(true);
        var shared = Proxy.newProxyInstance(cache.getType().getClassLoader(), new Class<?>[] {cache.getType()}, (proxy, method, arguments) -> {
            if (!method.getName().equals("get")) {
                return null;
            }

            var key = code.get(arguments[0]);
            if (!generatedClasses.containsKey(key)) {
                generatedClasses.put(key, ((Callable<?>) arguments[1]).call());
            }

            return generatedClasses.get(key);
        });

        // The field is final, so reflection cannot set it.
        var unsafe = (Unsafe) unsafeField.get(null);
        unsafe.putObjectVolatile(unsafe.staticFieldBase(cache), unsafe.staticFieldOffset(cache), shared);
    }

    /** Folds a changelog into the digest that ResultDigest.cs describes. */
    private static final class Result {
        private final MessageDigest sha256 = MessageDigest.getInstance("SHA-256");
        private final Map<Object, Long> hashes = new HashMap<>();
        private final int keyColumns;

        Result(int keyColumns) throws Exception {
            this.keyColumns = keyColumns;
        }

        synchronized void apply(RowKind kind, List<String> values) {
            if (keyColumns == 0 && kind != RowKind.INSERT) {
                throw new IllegalStateException("A query without key columns has changed a row.");
            }

            Object key = keyColumns == 0 ? hashes.size() : String.join("|", values.subList(0, keyColumns));
            if (kind == RowKind.INSERT || kind == RowKind.UPDATE_AFTER) {
                hashes.put(key, ByteBuffer.wrap(sha256.digest((String.join("|", values) + "|").getBytes(StandardCharsets.UTF_8))).getLong());
            } else {
                hashes.remove(key);
            }
        }

        synchronized String digest() {
            return hashes.size() + " " + hashes.values().stream().mapToLong(Long::longValue).sum();
        }
    }

    /** The connector "nexmark": as a sink it takes results, and as a source it is q13's side input. */
    public static final class Connector implements DynamicTableSinkFactory, DynamicTableSourceFactory {
        @Override public String factoryIdentifier() { return "nexmark"; }

        @Override public Set<ConfigOption<?>> requiredOptions() { return Set.of(); }

        @Override public Set<ConfigOption<?>> optionalOptions() { return Set.of(); }

        @Override public DynamicTableSink createDynamicTableSink(Context context) {
            return new ResultSink(context.getPhysicalRowDataType().getLogicalType().getChildren().toArray(LogicalType[]::new));
        }

        @Override public DynamicTableSource createDynamicTableSource(Context context) {
            return new SideInput(context.getCatalogTable().getOptions().get("path"));
        }
    }

    private record ResultSink(LogicalType[] types) implements DynamicTableSink, Sink<RowData> {
        /** Like Flink's own discarding sink, it needs no old rows of updates. */
        @Override public ChangelogMode getChangelogMode(ChangelogMode offered) {
            return offered.containsOnly(RowKind.INSERT) ? offered : ChangelogMode.upsert(false);
        }

        @Override public SinkRuntimeProvider getSinkRuntimeProvider(DynamicTableSink.Context context) { return SinkV2Provider.of(this); }

        @Override public DynamicTableSink copy() { return this; }

        @Override public String asSummaryString() { return "result"; }

        @Override public SinkWriter<RowData> createWriter(WriterInitContext context) {
            var target = result;
            var getters = new ArrayList<RowData.FieldGetter>();
            for (var type : types) {
                getters.add(RowData.createFieldGetter(type, getters.size()));
            }

            return new SinkWriter<>() {
                @Override public void write(RowData row, SinkWriter.Context unused) {
                    if (target != null) {
                        target.apply(row.getRowKind(), getters.stream().map(getter -> textOf(getter.getFieldOrNull(row))).toList());
                    }
                }

                @Override public void flush(boolean isEnd) { }

                @Override public void close() { }
            };
        }

        private static String textOf(Object value) {
            if (value instanceof TimestampData time) {
                return Long.toString(time.getMillisecond());
            }

            return value instanceof DecimalData number ? number.toBigDecimal().stripTrailingZeros().toPlainString() : String.valueOf(value);
        }
    }

    private record SideInput(String path) implements LookupTableSource {
        @Override public LookupRuntimeProvider getLookupRuntimeProvider(LookupContext context) { return LookupFunctionProvider.of(new Lookup(path)); }

        @Override public DynamicTableSource copy() { return this; }

        @Override public String asSummaryString() { return "side input"; }
    }

    /** Flink's file connector has no lookups. This one keeps a file in memory; the number of a line is its key. */
    public static final class Lookup extends LookupFunction {
        private final String path;
        private final HashMap<Long, List<RowData>> rows = new HashMap<>();

        Lookup(String path) {
            this.path = path;
        }

        @Override public void open(FunctionContext context) throws Exception {
            for (var line : Files.readAllLines(Path.of(path))) {
                long key = rows.size();
                rows.put(key, List.of(GenericRowData.of(key, StringData.fromString(line))));
            }
        }

        @Override public Collection<RowData> lookup(RowData key) { return rows.getOrDefault(key.getLong(0), List.of()); }
    }
}
