using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>The WITH clause of a query for the view planner.</summary>
internal sealed partial class ViewProperties
{
    public const string GracePeriod = "GRACE_PERIOD";
    public const string TimeZone = "TIME_ZONE";

    private const string Retention = "RETENTION_MS";

    private static readonly string[] OfViews = [GracePeriod, "KAFKA_TOPIC", "PARTITIONS", "REPLICAS", Retention, TimeZone];
    private static readonly string[] OfOthers = [.. OfViews, "FORMAT", "KEY_FORMAT", "VALUE_FORMAT", "VALUE_SCHEMA_FULL_NAME"];

    private readonly CreateView _create;

    /// <exception cref="SqlException">A property is unknown, or they contradict each other.</exception>
    public ViewProperties(CreateView create)
    {
        _create = create;
        var known = create.IsMaterializedView ? OfViews : OfOthers;
        if (create.Properties.Keys.FirstOrDefault(name => !known.Contains(name, StringComparer.OrdinalIgnoreCase)) is { } unknown)
        {
            throw SqlError.Of(
                SqlError.InvalidParameterValue, $"With this query, WITH takes {string.Join(", ", known)}, and not {unknown.ToUpperInvariant()}.");
        }

        Common = new SourceProperties(
            create.Properties.Where(property => property.Key.ToUpperInvariant() is not (GracePeriod or TimeZone))
                .ToDictionary(StringComparer.OrdinalIgnoreCase));
    }

    public SourceProperties Common { get; }

    /// <summary>Null for no limit.</summary>
    /// <exception cref="SqlException">It is no duration.</exception>
    public TimeSpan? Grace => Text(GracePeriod) is not { } text ? null
        : Duration().Match(text) is { Success: true, Groups: var parts }
            ? TimeSpan.FromMilliseconds(parts["count"].Captures.Zip(parts["unit"].Captures, MillisecondsOf).Sum())
            : throw SqlError.Of(SqlError.InvalidParameterValue, $"{GracePeriod} takes a duration such as '10 seconds', and not '{text}'.");

    /// <summary>The statement's query, in the time zone that it names.</summary>
    /// <exception cref="SqlException">The query's dialect has no time zone.</exception>
    public ViewQuery Query => Text(TimeZone) is not { } zone ? _create.Query
        : _create.Query.IsPostgres ? _create.Query with { TimeZone = zone }
        : throw new SqlException($"{TimeZone} is for queries in PostgreSQL's dialect, and this one is in ksqlDB's.");

    public string TopicOf(SqlSettings settings) => Common.Topic ?? settings.TopicPrefix + _create.Name;

    /// <summary>The Kafka settings of the sink's topic. A view keeps its rows until they are deleted, unless the statement limits that.</summary>
    public Dictionary<string, string> TopicSettings(Source sink)
    {
        var retention = Text(Retention);
        var settings = new Dictionary<string, string>
        {
            ["cleanup.policy"] = !sink.IsTable ? "delete" : retention is null ? "compact" : "compact,delete",
        };
        if (retention is not null)
        {
            settings["retention.ms"] = long.TryParse(retention, CultureInfo.InvariantCulture, out var ms) && ms >= -1
                ? retention
                : throw SqlError.Of(SqlError.InvalidParameterValue, $"{Retention} takes a whole number of milliseconds, and not '{retention}'.");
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
        if (Common.KeyFormat is { } keys and not "JSON" && (sink.Keys.Count > 0 || (keys != "NONE" && Text("FORMAT") is null)))
        {
            throw new SqlException($"The keys of this query are written as JSON, and not as {keys}. Name only the VALUE_FORMAT.");
        }

        return Common.ValueFormat switch
        {
            not (null or "JSON") when sink.Exact is not null => throw new SqlException(
                "Only the VALUE_FORMAT JSON keeps all values of PostgreSQL's types, such as numerics and times with microseconds. Use JSON, "
                    + "or copy the result into another format with a second query."),
            null or "JSON" or "JSON_SR" or "AVRO" => sink with { ValueFormat = Common.ValueFormat ?? "JSON", ValueSchema = Common.ValueSchema },
            var other => throw new SqlException($"This query takes the VALUE_FORMAT JSON, JSON_SR or AVRO, which keep nulls, and not {other}."),
        };
    }

    private static long MillisecondsOf(Capture count, Capture unit) =>
        int.Parse(count.ValueSpan, CultureInfo.InvariantCulture) * unit.Value.ToUpperInvariant().TrimEnd('S') switch
        {
            "DAY" => TimeSpan.MillisecondsPerDay,
            "HOUR" => TimeSpan.MillisecondsPerHour,
            "MINUTE" => TimeSpan.MillisecondsPerMinute,
            "SECOND" => TimeSpan.MillisecondsPerSecond,
            _ => 1,
        } is var ms and <= 36_500 * TimeSpan.MillisecondsPerDay
            ? ms
            : throw SqlError.Of(SqlError.InvalidParameterValue, $"{GracePeriod} is at most 36500 days. Leave it out for no limit.");

    private string? Text(string name) =>
        _create.Properties.GetValueOrDefault(name) is { } value ? Convert.ToString(value, CultureInfo.InvariantCulture) : null;

    [GeneratedRegex(@"^(?:\s*(?<count>[0-9]{1,9})\s*(?<unit>(?:DAY|HOUR|MINUTE|SECOND|MILLISECOND)S?)){1,5}\s*\z", RegexOptions.IgnoreCase)]
    private static partial Regex Duration();
}
