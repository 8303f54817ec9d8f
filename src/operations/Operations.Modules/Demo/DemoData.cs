namespace Milena.Operations.Modules.Demo;

/// <summary>The connectors, schemas and SQL statements that produce the demo's sample data.</summary>
internal static class DemoData
{
    private const string Avro = "io.confluent.connect.avro.AvroConverter";
    private const string Protobuf = "io.confluent.connect.protobuf.ProtobufConverter";
    private const string Json = "org.apache.kafka.connect.json.JsonConverter";
    private const string Text = "org.apache.kafka.connect.storage.StringConverter";

    private const string Widgets = """
        {"type": "record", "name": "widget", "namespace": "demo", "fields": [
          {"name": "widget_id", "type": {"type": "long", "arg.properties": {"iteration": {"start": 1}}}},
          {"name": "colour", "type": {"type": "string", "arg.properties": {"options": ["RED", "GREEN", "BLUE", "YELLOW"]}}},
          {"name": "weight_g", "type": {"type": "int", "arg.properties": {"range": {"min": 80, "max": 160}}}},
          {"name": "production_line", "type": {"type": "string", "arg.properties": {"options": ["north", "south", "east"]}}},
          {"name": "sensor_id", "type": {"type": "string", "arg.properties": {"options": ["sensor_1", "sensor_2", "sensor_3", "sensor_4", "sensor_5"]}}},
          {"name": "temp_celcius", "type": {"type": "bytes", "logicalType": "decimal", "precision": 4, "scale": 1, "arg.properties": {"range": {"min": 14, "max": 28}}}}]}
        """;

    private const string Orders = """
        {"type": "record", "name": "order", "namespace": "demo", "fields": [
          {"name": "order_id", "type": {"type": "long", "arg.properties": {"iteration": {"start": 1000}}}},
          {"name": "customer", "type": {"type": "string", "arg.properties": {"options": ["Aicha", "Bao", "Carla", "Dmitri", "Emeka", "Freya", "Goran", "Hana", "Inés", "Jonas"]}}},
          {"name": "city", "type": {"type": "string", "arg.properties": {"options": ["Accra", "Bergen", "Hanoi", "Lima", "Porto", "Zagreb"]}}},
          {"name": "colour", "type": {"type": "string", "arg.properties": {"options": ["RED", "GREEN", "BLUE", "YELLOW"]}}},
          {"name": "quantity", "type": {"type": "int", "arg.properties": {"range": {"min": 1, "max": 12}}}}]}
        """;

    /// <summary>The configuration of each source connector, by name.</summary>
    public static IReadOnlyDictionary<string, Dictionary<string, string>> Sources { get; } = new Dictionary<string, Dictionary<string, string>>
    {
        ["widget-factory"] = CreateSourceConfig(
            "widgets", "widget_id", pauseMs: 80, Json, ("schema.string", Widgets),
            ("value.converter.schemas.enable", "false"),
            ("value.converter.decimal.format", "NUMERIC")),
        ["shop"] = CreateSourceConfig("orders", "customer", pauseMs: 150, Avro, ("schema.string", Orders)),
        ["weather-station"] = CreateSourceConfig(
            "sensors", "sensorid", pauseMs: 200, Protobuf, ("quickstart", "sensors")),
    };

    /// <summary>The subjects whose schemas SQL takes its columns from.</summary>
    public static IReadOnlyList<string> Subjects { get; } = ["orders-value", "sensors-value"];

    /// <summary>The SQL statements in order: each reads the results of earlier ones.</summary>
    public static IReadOnlyList<string> Statements { get; } =
    [
        "CREATE STREAM IF NOT EXISTS widgets (widget_id BIGINT, colour STRING, weight_g INT, production_line STRING, sensor_id STRING, "
            + "temp_celcius DOUBLE) WITH (KAFKA_TOPIC='widgets', VALUE_FORMAT='JSON');",
        "CREATE STREAM IF NOT EXISTS orders WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='AVRO');",
        "CREATE STREAM IF NOT EXISTS sensors WITH (KAFKA_TOPIC='sensors', VALUE_FORMAT='PROTOBUF');",
        "CREATE STREAM IF NOT EXISTS widgets_red AS SELECT * FROM widgets WHERE colour='RED';",
        "CREATE TABLE IF NOT EXISTS widgets_by_line AS SELECT production_line, COUNT(*) AS widgets, ROUND(AVG(weight_g), 1) AS weight_g "
            + "FROM widgets GROUP BY production_line;",
        "CREATE TABLE IF NOT EXISTS warm_sensors AS SELECT sensor_id, ROUND(AVG(temp_celcius), 1) AS temp "
            + "FROM widgets GROUP BY sensor_id HAVING AVG(temp_celcius) > 20;",
        "CREATE TABLE IF NOT EXISTS orders_by_city AS SELECT city, COUNT(*) AS orders, SUM(quantity) AS widgets "
            + "FROM orders WINDOW TUMBLING (SIZE 1 MINUTE) GROUP BY city;",
        "CREATE TABLE IF NOT EXISTS sensors_now AS SELECT sensorid, LATEST_BY_OFFSET(humidity) AS humidity FROM sensors GROUP BY sensorid;",
        "CREATE STREAM IF NOT EXISTS widgets_damp AS SELECT w.sensor_id, w.widget_id, w.production_line, s.humidity "
            + "FROM widgets w JOIN sensors_now s ON w.sensor_id = s.sensorid WHERE s.humidity > 60;",
    ];

    private static Dictionary<string, string> CreateSourceConfig(
        string topic,
        string key,
        int pauseMs,
        string converter,
        params ReadOnlySpan<(string Name, string Value)> extraSettings)
    {
        var config = new Dictionary<string, string>
        {
            ["connector.class"] = "DatagenConnector",
            ["kafka.topic"] = topic,
            ["schema.keyfield"] = key,
            ["max.interval"] = $"{pauseMs}",
            ["key.converter"] = Text,
            ["value.converter"] = converter,
        };
        foreach (var (name, value) in extraSettings)
        {
            config[name] = value;
        }

        return config;
    }
}
