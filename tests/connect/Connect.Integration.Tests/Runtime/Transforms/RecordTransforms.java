import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.*;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.connect.connector.ConnectRecord;
import org.apache.kafka.connect.data.*;
import org.apache.kafka.connect.header.ConnectHeaders;
import org.apache.kafka.connect.header.Header;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.transforms.Transformation;
import org.apache.kafka.connect.transforms.predicates.Predicate;

/** Records what Kafka's own transforms and predicates make of the cases in cases.json, one answer a line: what has changed in the record, or the error.
 *  TZ=UTC java -cp "$KAFKA_LIBS/*" RecordTransforms.java cases.json answers.jsonl */
public class RecordTransforms {
    static final ObjectMapper JSON = new ObjectMapper();
    static final JsonConverter SCHEMAS = new JsonConverter();

    public static void main(String[] args) throws Exception {
        SCHEMAS.configure(Map.of("schemas.enable", "true", "replace.null.with.default", "false"), false);
        JsonNode cases = JSON.readTree(Path.of(args[0]).toFile());
        List<String> lines = new ArrayList<>();
        for (JsonNode run : cases.get("runs")) {
            List<String> names = new ArrayList<>();
            if (run.get("records").isTextual()) cases.get(run.get("records").asText()).forEach(one -> names.add(one.asText()));
            else run.get("records").forEach(one -> names.add(one.asText()));
            for (String name : names) lines.add(JSON.writeValueAsString(answer(run, cases.get("values").get(name)).put("record", name)));
        }
        Files.write(Path.of(args[1]), lines);
    }

    @SuppressWarnings({"unchecked", "rawtypes"})
    static ObjectNode answer(JsonNode run, JsonNode data) {
        ObjectNode answer = JSON.createObjectNode();
        try {
            Map<String, Object> config = new HashMap<>();
            run.get("config").fields().forEachRemaining(one -> config.put(one.getKey(), one.getValue().asText()));
            Object plugin = Class.forName("org.apache.kafka.connect.transforms." + run.get("plugin").asText()).getDeclaredConstructor().newInstance();
            ConnectRecord<?> record = record(run, data);
            if (plugin instanceof Predicate) {
                Predicate predicate = (Predicate) plugin;
                predicate.configure(config);
                return answer.put("test", predicate.test(record));
            }
            Transformation made = (Transformation) plugin;
            made.configure(config);
            ConnectRecord<?> result = (ConnectRecord<?>) made.apply(record);
            if (result == null) return answer.putNull("topic");
            ObjectNode before = describe(record);
            describe(result).fields().forEachRemaining(one -> { if (!one.getValue().equals(before.get(one.getKey()))) answer.set(one.getKey(), one.getValue()); });
            return answer;
        } catch (ConfigException e) {
            return answer.put("error", "config");
        } catch (Exception e) {
            return answer.put("error", "data");
        }
    }

    static ObjectNode describe(ConnectRecord<?> record) {
        ObjectNode json = JSON.createObjectNode();
        json.put("topic", record.topic());
        json.set("key", write(record.keySchema(), record.key()));
        json.set("value", write(record.valueSchema(), record.value()));
        ArrayNode headers = json.putArray("headers");
        for (Header header : record.headers()) headers.add(write(header.schema(), header.value()).put("name", header.key()));
        return json;
    }

    /** The data are the key or the value; the other side has a text. */
    static ConnectRecord<?> record(JsonNode run, JsonNode data) {
        Schema schema = data.get("schema") == null ? null : SCHEMAS.asConnectSchema(data.get("schema"));
        Object value = read(schema, data.get("value"));
        boolean isKey = run.get("plugin").asText().endsWith("$Key");
        ConnectHeaders headers = new ConnectHeaders();
        headers.addString("a", "1").addInt("b", 2).addString("a", "3");
        Schema text = Schema.STRING_SCHEMA;
        Long time = run.has("timestamp") ? run.get("timestamp").isNull() ? null : run.get("timestamp").asLong() : 1700000000123L;
        String topic = run.has("topic") ? run.get("topic").asText() : "orders";
        if (run.has("source"))
            return new SourceRecord(Map.of(), Map.of(), topic, null, isKey ? schema : text, isKey ? value : "other", isKey ? text : schema, isKey ? "other" : value, time, headers);
        return new SinkRecord(topic, 3, isKey ? schema : text, isKey ? value : "other", isKey ? text : schema, isKey ? "other" : value, 42L, time, TimestampType.CREATE_TIME, headers);
    }

    /** Values carry their types: {"$int8": "5"}. Objects are maps, or structs where the schema is one's. */
    static Object read(Schema schema, JsonNode json) {
        if (json == null || json.isNull()) return null;
        if (json.isTextual()) return json.asText();
        if (json.isBoolean()) return json.asBoolean();
        if (json.isArray()) {
            List<Object> list = new ArrayList<>();
            json.forEach(one -> list.add(read(schema == null ? null : schema.valueSchema(), one)));
            return list;
        }
        String first = json.fieldNames().hasNext() ? json.fieldNames().next() : "";
        if (first.startsWith("$")) {
            String text = json.get(first).asText();
            switch (first) {
                case "$int8": return Byte.valueOf(text);
                case "$int16": return Short.valueOf(text);
                case "$int32": return Integer.valueOf(text);
                case "$int64": return Long.valueOf(text);
                case "$float32": return Float.valueOf(text);
                case "$float64": return Double.valueOf(text);
                case "$bytes": return Base64.getDecoder().decode(text);
                case "$decimal": return new BigDecimal(text);
                case "$date": return new java.util.Date(Long.parseLong(text));
                default: throw new IllegalArgumentException(first);
            }
        }
        if (schema != null && schema.type() == Schema.Type.STRUCT) {
            Struct struct = new Struct(schema);
            json.fields().forEachRemaining(one -> struct.put(one.getKey(), read(schema.field(one.getKey()).schema(), one.getValue())));
            return struct;
        }
        Map<Object, Object> map = new LinkedHashMap<>();
        json.fields().forEachRemaining(one -> map.put(one.getKey(), read(schema == null ? null : schema.valueSchema(), one.getValue())));
        return map;
    }

    static ObjectNode write(Schema schema, Object value) {
        ObjectNode json = JSON.createObjectNode();
        if (schema != null) json.set("schema", SCHEMAS.asJsonSchema(schema));
        json.set("value", write(value));
        return json;
    }

    static JsonNode write(Object value) {
        ObjectNode json = JSON.createObjectNode();
        if (value == null) return JSON.nullNode();
        if (value instanceof String) return JSON.getNodeFactory().textNode((String) value);
        if (value instanceof Boolean) return JSON.getNodeFactory().booleanNode((Boolean) value);
        if (value instanceof Byte) return json.put("$int8", value.toString());
        if (value instanceof Short) return json.put("$int16", value.toString());
        if (value instanceof Integer) return json.put("$int32", value.toString());
        if (value instanceof Long) return json.put("$int64", value.toString());
        if (value instanceof Float) return json.put("$float32", Double.toString((Float) value));
        if (value instanceof Double) return json.put("$float64", value.toString());
        if (value instanceof BigDecimal) return json.put("$decimal", ((BigDecimal) value).toPlainString());
        if (value instanceof java.util.Date) return json.put("$date", Long.toString(((java.util.Date) value).getTime()));
        if (value instanceof byte[]) return json.put("$bytes", Base64.getEncoder().encodeToString((byte[]) value));
        if (value instanceof ByteBuffer) return json.put("$bytes", Base64.getEncoder().encodeToString(((ByteBuffer) value).array()));
        if (value instanceof List) {
            ArrayNode list = JSON.createArrayNode();
            ((List<?>) value).forEach(one -> list.add(write(one)));
            return list;
        }
        if (value instanceof Map) {
            ((Map<?, ?>) value).forEach((key, one) -> json.set(String.valueOf(key), write(one)));
            return json;
        }
        Struct struct = (Struct) value;
        for (Field field : struct.schema().fields()) json.set(field.name(), write(struct.getWithoutDefault(field.name())));
        return json;
    }
}
