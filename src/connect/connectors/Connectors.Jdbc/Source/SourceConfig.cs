using Milena.Connect.Common;

namespace Milena.Connectors.Jdbc;

/// <summary>The settings of the source, named as in Confluent's connector.</summary>
internal static class SourceConfig
{
    public const string Attempts = "connection.attempts";
    public const string Backoff = "connection.backoff.ms";
    public const string Mode = "mode";
    public const string IncrementingColumn = "incrementing.column.name";
    public const string IncrementingColumnMapping = "incrementing.column.mapping";
    public const string TimestampColumns = "timestamp.column.name";
    public const string TimestampColumnsMapping = "timestamp.columns.mapping";
    public const string InitialTimestamp = "timestamp.initial";
    public const string Delay = "timestamp.delay.interval.ms";
    public const string Granularity = "timestamp.granularity";
    public const string NonNull = "validate.non.null";
    public const string Include = "table.whitelist";
    public const string Exclude = "table.blacklist";
    public const string IncludePatterns = "table.include.list";
    public const string ExcludePatterns = "table.exclude.list";
    public const string TableTypes = "table.types";
    public const string Catalog = "catalog.pattern";
    public const string SchemaPattern = "schema.pattern";
    public const string TablePollIntervalMs = "table.poll.interval.ms";
    public const string Query = "query";
    public const string MaskedQuery = "query.masked";
    public const string Suffix = "query.suffix";
    public const string Prefix = "topic.prefix";
    public const string PollIntervalMs = "poll.interval.ms";
    public const string BatchRows = "batch.max.rows";
    public const string NumericMapping = "numeric.mapping";
    public const string LegacyNumericMapping = "numeric.precision.mapping";
    public const string UnsignedLongs = "bigint.unsigned.mapping";
    public const string Types = "milena.column.types";
    public const string Isolation = "transaction.isolation.mode";

    /// <summary>The internal setting that gives a task its tables and their topics, as JSON.</summary>
    public const string Tables = "tables";

    public static ConfigDefinition Definition() =>
    [
        .. ConnectionKeys(),
        new(Mode, ConfigType.String,
            "How new rows are found: by a column that counts up, by a column with the time of the last change, by both, "
            + "or not at all (bulk reads everything each time). Left out, it is chosen for each table.")
        {
            Importance = ConfigImportance.High,
            Group = "Mode",
            AllowedValues = ["", "bulk", "incrementing", "timestamp", "timestamp+incrementing"],
            Dependents = [IncrementingColumn, TimestampColumns],
        },
        new(IncrementingColumn, ConfigType.String, "The column that counts up. Left out, it is the one that the database counts by itself.") { Group = "Mode" },
        new(IncrementingColumnMapping, ConfigType.List, "Such columns by tables: pattern:column,pattern:column.")
        {
            Group = "Mode",
        },
        new(TimestampColumns, ConfigType.List, "The column with the time of the last change. Of several, the first that is not null counts.") { Group = "Mode" },
        new(TimestampColumnsMapping, ConfigType.List, "Such columns by tables: pattern:[column|column],pattern:[column].")
        {
            Group = "Mode",
        },
        new(InitialTimestamp, ConfigType.Long, "Where to begin in a table that has not been read yet, in milliseconds since 1970; -1 for now.")
        {
            Group = "Mode", Importance = ConfigImportance.Low
        },
        new(NonNull, ConfigType.Boolean,
            "True fails where these columns may be null, and false skips such rows. "
            + "Left out, a second query reads or reports the rows without a time.")
        {
            Group = "Mode", Importance = ConfigImportance.Low
        },
        new(Query, ConfigType.String, "Read the rows of this query, and no tables.") { Group = "Mode" },
        new(MaskedQuery, ConfigType.Password, "As query, and hidden in logs and responses.") { Group = "Mode" },
        new(Suffix, ConfigType.String, "Put at the end of each query.")
        {
            Group = "Mode",
            Importance = ConfigImportance.Low,
        },
        new(Include, ConfigType.List, "The tables to read. Left out, all are.")
        {
            Group = "Tables",
            Importance = ConfigImportance.High,
        },
        new(Exclude, ConfigType.List, "The tables to leave out.") { Group = "Tables" },
        new(IncludePatterns, ConfigType.List, "Regular expressions for the whole names of tables to read.")
        {
            Group = "Tables", FindProblem = FindPatternProblem
        },
        new(ExcludePatterns, ConfigType.List, "Regular expressions for the whole names of tables to leave out.")
        {
            Group = "Tables", FindProblem = FindPatternProblem
        },
        new(TableTypes, ConfigType.List, "What counts as a table: TABLE, VIEW, MATERIALIZED VIEW, FOREIGN TABLE.")
        {
            Default = "TABLE", Group = "Tables", Importance = ConfigImportance.Low
        },
        new(Catalog, ConfigType.String, "The catalog whose tables are read.") { Group = "Tables" },
        new(SchemaPattern, ConfigType.String, "The schema whose tables are read; % stands for any characters.")
        {
            Group = "Tables",
        },
        new(TablePollIntervalMs, ConfigType.Long, "How often to look for new and dropped tables.")
        {
            Default = "60000",
            Group = "Tables",
            Importance = ConfigImportance.Low,
            FindProblem = ConfigChecks.AtLeast(1)
        },
        new(Prefix, ConfigType.String, "Stands before the table's name in the name of its topic. With a query, it is the topic.")
        {
            Group = "Connector", Importance = ConfigImportance.High
        },
        new(PollIntervalMs, ConfigType.Int, "How often to look for new rows in each table: every 5 s, unless something else is given.")
        {
            Group = "Connector", Importance = ConfigImportance.High, FindProblem = ConfigChecks.AtLeast(0)
        },
        new(BatchRows, ConfigType.Int, "The most rows that are handed on at once.")
        {
            Default = "1000",
            Group = "Connector",
            Importance = ConfigImportance.Low,
            FindProblem = ConfigChecks.AtLeast(1)
        },
        new(Delay, ConfigType.Long, "How old a change must be before it is read, so that transactions that began earlier have ended.")
        {
            Default = "0", Group = "Connector", FindProblem = ConfigChecks.AtLeast(0)
        },
        new(Granularity, ConfigType.String, "How timestamps are written. Left out, connect_logical.")
        {
            Group = "Connector", Importance = ConfigImportance.Low,
            AllowedValues =
            [
                "connect_logical", "micros_long", "micros_string", "micros_iso_datetime_string",
                "nanos_long", "nanos_string", "nanos_iso_datetime_string"
            ],
        },
        new(NumericMapping, ConfigType.String,
            "What becomes of decimal numbers: bytes with all digits (none), or whole and floating-point numbers where they fit.")
        {
            Group = "Connector",
            Importance = ConfigImportance.Low,
            AllowedValues = ["none", "precision_only", "best_fit", "best_fit_eager_double"],
        },
        new(Types, ConfigType.String, "Decimals, dates and times in Connect's types (connect, if left out), or as plain numbers and texts.")
        {
            Group = "Connector", AllowedValues = ["connect", "plain"],
        },
        new(LegacyNumericMapping, ConfigType.Boolean, "True means numeric.mapping=precision_only.")
        {
            Default = "false", Group = "Connector", Importance = ConfigImportance.Low
        },
        new(UnsignedLongs, ConfigType.String,
            "MySQL's BIGINT UNSIGNED becomes an int64 (long), or a decimal that also holds its numbers above 9223372036854775807.")
        {
            Default = "long",
            Group = "Connector",
            Importance = ConfigImportance.Low,
            AllowedValues = ["long", "decimal"],
        },
        new(Isolation, ConfigType.String, "The isolation of the transactions that read.")
        {
            Default = "DEFAULT", Group = "Connector", Importance = ConfigImportance.Low,
            AllowedValues =
            [
                "DEFAULT",
                "READ_UNCOMMITTED",
                "READ_COMMITTED",
                "REPEATABLE_READ",
                "SERIALIZABLE",
                "SQL_SERVER_SNAPSHOT",
            ],
        },
    ];

    /// <summary>The settings that source and sink share.</summary>
    public static IEnumerable<ConfigKey> ConnectionKeys() =>
    [
        new(Database.Url, ConfigType.String,
            "The database: jdbc:mysql://host:3306/shop, jdbc:postgresql://host/shop, jdbc:sqlserver://host;databaseName=shop, "
            + "jdbc:sqlite:shop.db, the URL of an installed database, or a connection string of .NET.")
        {
            IsRequired = true, Importance = ConfigImportance.High, Group = "Connection", Width = ConfigWidth.Long,
        },
        new(Database.User, ConfigType.String, "The user, where the URL names none.")
        {
            Importance = ConfigImportance.High,
            Group = "Connection",
        },
        new(Database.Secret, ConfigType.Password, "The user's password.")
        {
            Importance = ConfigImportance.High,
            Group = "Connection",
        },
        new(Attempts, ConfigType.Int, "How often to try to reach the database before the task fails. Left out, it tries for ever.")
        {
            Group = "Connection", Importance = ConfigImportance.Low, FindProblem = ConfigChecks.AtLeast(1)
        },
        new(Backoff, ConfigType.Long, "The longest pause between two tries.")
        {
            Default = "10000",
            Group = "Connection",
            Importance = ConfigImportance.Low,
            FindProblem = ConfigChecks.AtLeast(1)
        },
        new(Database.DialectName, ConfigType.String,
            "For connection strings of .NET: MySqlDatabaseDialect, PostgreSqlDatabaseDialect, SqlServerDatabaseDialect, SqliteDatabaseDialect, "
            + "or that of an installed database, such as OracleDatabaseDialect.")
        {
            Group = "Connection", Importance = ConfigImportance.Low
        },
        new(Database.Quoting, ConfigType.String, "Whether names of tables and columns are put in quotes.")
        {
            Default = "always", Group = "Connection", AllowedValues = ["always", "never"]
        },
        new(Database.Zone, ConfigType.String, "The time zone of times that the database keeps without one.")
        {
            Group = "Connection", FindProblem = value => WallClock.FindProblem((string)value)
        },
    ];

    private static string? FindPatternProblem(object value)
    {
        try
        {
            foreach (var pattern in (IReadOnlyList<string>)value)
            {
                TableFilter.Compile(pattern);
            }

            return null;
        }
        catch (ArgumentException e)
        {
            return e.Message;
        }
    }
}
