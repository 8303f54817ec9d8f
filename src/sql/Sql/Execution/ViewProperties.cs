using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;
using Milena.Sql.Views;

namespace Milena.Sql.Execution;

/// <summary>The WITH clause of a query for the view planner.</summary>
internal sealed partial class ViewProperties
{
    public const string GracePeriod = "GRACE_PERIOD";
    public const string Idle = "IDLE_TIMEOUT";
    public const string TimeZone = "TIME_ZONE";

    private const string Parallel = "PARALLEL";
    private const string Retention = "RETENTION_MS";
    private const long MaxGraceMs = 36_500 * TimeSpan.MillisecondsPerDay;

    public static readonly TimeSpan DefaultIdleTimeout = TimeSpan.FromMinutes(5);

    private static readonly string[] MaterializedViewProperties =
        [GracePeriod, Idle, "KAFKA_TOPIC", Parallel, "PARTITIONS", "REPLICAS", Retention, TimeZone];
    private static readonly string[] StreamAndTableProperties =
        [.. MaterializedViewProperties, "FORMAT", "KEY_FORMAT", "VALUE_FORMAT", "VALUE_SCHEMA_FULL_NAME"];

    private readonly CreateView _create;

    /// <exception cref="SqlException">A property is unknown, or they contradict each other.</exception>
    public ViewProperties(CreateView create)
    {
        _create = create;
        string[] allowedNames = create switch
        {
            { IsPostgresTable: true } => [.. StreamAndTableProperties, CreateView.DialectOption],
            { IsMaterializedView: true } => MaterializedViewProperties,
            _ => StreamAndTableProperties,
        };
        if (create.Properties.Keys.FirstOrDefault(
            name => !allowedNames.Contains(name, StringComparer.OrdinalIgnoreCase))
            is { } unknown)
        {
            throw SqlError.Of(
                SqlError.InvalidParameterValue,
                $"With this query, WITH takes {string.Join(", ", allowedNames)}, and not {unknown.ToUpperInvariant()}.");
        }

        Common = new SourceProperties(
            create.Properties
                .Where(property => property.Key.ToUpperInvariant()
                    is not (GracePeriod or Idle or Parallel or TimeZone or CreateView.DialectOption))
                .ToDictionary(StringComparer.OrdinalIgnoreCase));
    }

    /// <summary>The properties that views share with ordinary streams and tables.</summary>
    public SourceProperties Common { get; }

    /// <summary>The grace period for late records; null for no limit.</summary>
    /// <exception cref="SqlException">The value is not a duration.</exception>
    public TimeSpan? Grace => GetDuration(GracePeriod);

    /// <summary>How long a partition without records keeps windows open; null for ever.</summary>
    /// <exception cref="SqlException">The value is not a duration, or the view has no grace period.</exception>
    public TimeSpan? IdleTimeout
    {
        get
        {
            if (Grace is null && GetText(Idle) is not null)
            {
                throw SqlError.Of(
                    SqlError.InvalidParameterValue, $"{Idle} needs a {GracePeriod}, without which no window closes.");
            }

            if (Grace is null || "never".Equals(GetText(Idle), StringComparison.OrdinalIgnoreCase))
            {
                return null;
            }

            return GetDuration(Idle) ?? DefaultIdleTimeout;
        }
    }

    /// <exception cref="SqlException">The value of PARALLEL is no truth value.</exception>
    public ViewLayout Layout => GetText(Parallel)?.ToUpperInvariant() switch
    {
        null or "FALSE" or "OFF" => ViewLayout.SingleTask,
        "TRUE" or "ON" => ViewLayout.Parallel,
        _ => throw SqlError.Of(
            SqlError.InvalidParameterValue, $"{Parallel} takes true or false, and not '{GetText(Parallel)}'."),
    };

    /// <summary>The statement's query, with the TIME_ZONE property applied.</summary>
    /// <exception cref="SqlException">The query's dialect has no time zone.</exception>
    public ViewQuery Query
    {
        get
        {
            if (GetText(TimeZone) is not { } zone)
            {
                return _create.Query;
            }

            if (!_create.Query.IsPostgres)
            {
                throw new SqlException(
                    $"{TimeZone} is for queries in PostgreSQL's dialect, and this one is in ksqlDB's.");
            }

            return _create.Query with { TimeZone = zone };
        }
    }

    /// <summary>PostgreSQL's CREATE TABLE … AS has all rows of its query, unless a setting says otherwise.</summary>
    public SqlSettings AddDefaultsTo(SqlSettings settings)
    {
        const string OffsetReset = "auto.offset.reset";
        return _create.IsPostgresTable ? settings.With(OffsetReset, settings[OffsetReset] ?? "earliest") : settings;
    }

    public string GetSinkTopic(SqlSettings settings) => Common.Topic ?? settings.TopicPrefix + _create.Name;

    /// <summary>
    /// The Kafka settings of the sink's topic. A view retains its rows until they are deleted, unless the statement
    /// sets RETENTION_MS.
    /// </summary>
    public Dictionary<string, string> TopicSettings(Source sink)
    {
        var retention = GetText(Retention);
        var tablePolicy = retention is null ? "compact" : "compact,delete";
        var settings = new Dictionary<string, string>
        {
            ["cleanup.policy"] = sink.IsTable ? tablePolicy : "delete",
        };
        if (retention is not null)
        {
            if (!long.TryParse(retention, CultureInfo.InvariantCulture, out var retentionMs) || retentionMs < -1)
            {
                throw SqlError.Of(
                    SqlError.InvalidParameterValue,
                    $"{Retention} takes a whole number of milliseconds, and not '{retention}'.");
            }

            settings["retention.ms"] = retention;
        }
        else if (!sink.IsTable && _create.IsMaterializedView)
        {
            settings["retention.ms"] = "-1";
            settings["retention.bytes"] = "-1";
        }

        return settings;
    }

    /// <summary>The sink with the formats that the statement names.</summary>
    /// <exception cref="SqlException">A format would lose values.</exception>
    public Source ApplyTo(Source sink)
    {
        var keyFormat = Common.KeyFormat;
        var canIgnoreKeyFormat = sink.Keys.Count == 0 && (keyFormat == "NONE" || GetText("FORMAT") is not null);
        var canWriteKafkaKeys = _create.IsPostgresTable && NullableKafkaFormat.CanWrite(sink.WithExactTypes().Keys);
        if (keyFormat == "KAFKA" && canWriteKafkaKeys)
        {
            sink = sink with { KeyFormat = keyFormat };
        }
        else if (keyFormat is not (null or "JSON") && !canIgnoreKeyFormat)
        {
            throw new SqlException(
                $"The keys of this query are written as JSON, and not as {keyFormat}. Name only the VALUE_FORMAT.");
        }

        var valueFormat = Common.ValueFormat ?? "JSON";
        if (valueFormat != "JSON" && sink.Exact is not null)
        {
            throw new SqlException(
                "Only the VALUE_FORMAT JSON keeps all values of PostgreSQL's types, such as numerics and times with microseconds. Use JSON, "
                    + "or copy the result into another format with a second query.");
        }

        if (valueFormat is not ("JSON" or "JSON_SR" or "AVRO"))
        {
            throw new SqlException(
                $"This query takes the VALUE_FORMAT JSON, JSON_SR or AVRO, which keep nulls, and not {valueFormat}.");
        }

        return sink with { ValueFormat = valueFormat, ValueSchema = Common.ValueSchema };
    }

    private static long ToMilliseconds(string name, Capture count, Capture unit)
    {
        var unitMs = unit.Value.ToUpperInvariant().TrimEnd('S') switch
        {
            "DAY" => TimeSpan.MillisecondsPerDay,
            "HOUR" => TimeSpan.MillisecondsPerHour,
            "MINUTE" => TimeSpan.MillisecondsPerMinute,
            "SECOND" => TimeSpan.MillisecondsPerSecond,
            _ => 1,
        };
        var durationMs = int.Parse(count.ValueSpan, CultureInfo.InvariantCulture) * unitMs;
        if (durationMs > MaxGraceMs)
        {
            throw SqlError.Of(SqlError.InvalidParameterValue, $"{name} is at most 36500 days.");
        }

        return durationMs;
    }

    private TimeSpan? GetDuration(string name)
    {
        if (GetText(name) is not { } text)
        {
            return null;
        }

        var match = Duration().Match(text);
        if (!match.Success)
        {
            throw SqlError.Of(
                SqlError.InvalidParameterValue, $"{name} takes a duration such as '10 seconds', and not '{text}'.");
        }

        var counts = match.Groups["count"].Captures;
        var units = match.Groups["unit"].Captures;
        return TimeSpan.FromMilliseconds(counts.Zip(units, (count, unit) => ToMilliseconds(name, count, unit)).Sum());
    }

    private string? GetText(string name) =>
        _create.Properties.GetValueOrDefault(name) is { } value
            ? Convert.ToString(value, CultureInfo.InvariantCulture)
            : null;

    /// <summary>Matches one to five pairs of a count and a unit, such as "1 hour 30 minutes".</summary>
    [GeneratedRegex(
        @"^(?:\s*(?<count>[0-9]{1,9})\s*(?<unit>(?:DAY|HOUR|MINUTE|SECOND|MILLISECOND)S?)){1,5}\s*\z",
        RegexOptions.IgnoreCase)]
    private static partial Regex Duration();
}
