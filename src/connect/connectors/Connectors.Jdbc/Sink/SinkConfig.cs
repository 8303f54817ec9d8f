using Milena.Connect.Common;

namespace Milena.Connectors.Jdbc;

internal enum InsertMode
{
    Insert,
    Upsert,
    Update,
}

/// <summary>Where the values of a table's primary key come from.</summary>
internal enum KeyMode
{
    None,
    Kafka,
    RecordKey,
    RecordValue,
}

/// <summary>The settings of the sink, named as in Confluent's connector.</summary>
/// <param name="Deletes">Whether a tombstone deletes the row with its key.</param>
/// <param name="Creates">Whether missing tables are created.</param>
/// <param name="Evolves">Whether missing columns are added.</param>
/// <param name="UsesDefaults">Whether a null field is replaced with its schema's default value.</param>
internal sealed record SinkSettings(
    InsertMode Insert,
    KeyMode Keys,
    IReadOnlyList<string> KeyFields,
    IReadOnlySet<string> Fields,
    string TableFormat,
    string TextColumn,
    bool Deletes,
    bool Creates,
    bool Evolves,
    bool UsesDefaults,
    int BatchSize,
    WallClock Clock,
    Placeholders Placeholders)
{
    public const string InsertModeKey = "insert.mode";
    public const string KeyModeKey = "pk.mode";
    public const string KeyFieldsKey = "pk.fields";
    public const string FieldsKey = "fields.whitelist";
    public const string TableKey = "table.name.format";
    public const string TextColumnKey = "string.output.value.column.name";
    public const string DeleteEnabledKey = "delete.enabled";
    public const string AutoCreateKey = "auto.create";
    public const string AutoEvolveKey = "auto.evolve";
    public const string DefaultsKey = "replace.null.with.default";
    public const string PlaceholderKey = "unavailable.value.placeholder";
    public const string BatchSizeKey = "batch.size";
    public const string RetriesKey = "max.retries";
    public const string ExactlyOnceKey = "milena.exactly.once";
    public const string OffsetTableKey = "milena.offset.table";

    public static ConfigDefinition Definition() =>
    [
        .. SourceConfig.ConnectionKeys(),
        new(InsertModeKey, ConfigType.String, "insert adds rows, upsert replaces those with the same key, update changes rows that are there.")
        {
            Default = "insert",
            Importance = ConfigImportance.High,
            Group = "Writes",
            AllowedValues = ["insert", "upsert", "update"]
        },
        new(DeleteEnabledKey, ConfigType.Boolean, "A record without a value deletes the row of its key. Needs pk.mode=record_key.")
        {
            Default = "false", Group = "Writes"
        },
        new(BatchSizeKey, ConfigType.Int, "The most records in one transaction.")
        {
            Default = "3000", Group = "Writes", FindProblem = ConfigChecks.AtLeast(1)
        },
        new(TableKey, ConfigType.String, "The table's name; ${topic} stands for the topic. A dot separates schema and table, outside of quotes.")
        {
            Default = "${topic}", Group = "Data Mapping"
        },
        new(KeyModeKey, ConfigType.String, "Where the primary key comes from: none, the record's place in Kafka, its key, or its value.")
        {
            Default = "none", Importance = ConfigImportance.High, Group = "Data Mapping",
            AllowedValues = ["none", "kafka", "record_key", "record_value"]
        },
        new(KeyFieldsKey, ConfigType.List,
            "The fields of the primary key, or the names of its columns. Left out, all fields of the key or the value.")
        {
            Group = "Data Mapping"
        },
        new(FieldsKey, ConfigType.List, "The fields of the value that are written. Left out, all are.")
        {
            Group = "Data Mapping",
        },
        new(TextColumnKey, ConfigType.String, "The column for values that are texts without fields.")
        {
            Default = "record_value", Group = "Data Mapping", Importance = ConfigImportance.Low
        },
        new(DefaultsKey, ConfigType.Boolean, "Write the schema's default where a field is null.")
        {
            Default = "true", Group = "Data Mapping", Importance = ConfigImportance.Low
        },
        new(PlaceholderKey, ConfigType.String,
            "The CDC source's setting of this name. A field with this value leaves its column unchanged.")
        {
            Group = "Data Mapping", Importance = ConfigImportance.Low
        },
        new(AutoCreateKey, ConfigType.Boolean, "Create tables that are missing.")
        {
            Default = "false",
            Group = "DDL Support",
        },
        new(AutoEvolveKey, ConfigType.Boolean, "Add columns that are missing.")
        {
            Default = "false",
            Group = "DDL Support",
        },
        new(RetriesKey, ConfigType.Int, "How often to try again while the database is away, before the task fails. Left out, it tries for ever.")
        {
            Group = "Retries", FindProblem = ConfigChecks.AtLeast(0)
        },
        new(ExactlyOnceKey, ConfigType.Boolean,
            "Keep the offsets in a table of the same database, in the same transactions: no record is written twice.")
        {
            Default = "false", Group = "Writes"
        },
        new(OffsetTableKey, ConfigType.String, "The table for these offsets. It is created.")
        {
            Default = "milena_offsets", Group = "Writes", Importance = ConfigImportance.Low
        },
    ];

    public static SinkSettings From(ConfigValues config) => new(
        Enum.Parse<InsertMode>(config.GetString(InsertModeKey), ignoreCase: true),
        Enum.Parse<KeyMode>(config.GetString(KeyModeKey).Replace("_", ""), ignoreCase: true),
        [.. config.GetList(KeyFieldsKey).Where(name => name.Length > 0)],
        config.GetList(FieldsKey).Where(name => name.Length > 0).ToHashSet(),
        config.GetString(TableKey),
        config.GetString(TextColumnKey),
        config.GetBoolean(DeleteEnabledKey),
        config.GetBoolean(AutoCreateKey),
        config.GetBoolean(AutoEvolveKey),
        config.GetBoolean(DefaultsKey),
        config.GetInt(BatchSizeKey),
        WallClock.FromZoneId(config.Find(Database.Zone)),
        new Placeholders(config.Find(PlaceholderKey)));
}
