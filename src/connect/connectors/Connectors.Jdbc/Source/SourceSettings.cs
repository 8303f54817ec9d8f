using System.Globalization;

namespace Milena.Connectors.Jdbc;

/// <summary>How the source finds new rows.</summary>
internal enum ReadMode
{
    /// <summary>Every poll reads all rows.</summary>
    Bulk,
    Incrementing,
    Timestamp,
    TimestampIncrementing,
}

internal enum NumberMapping
{
    None,
    PrecisionOnly,
    BestFit,
    BestFitEagerDouble,

    /// <summary>An integer or a double if that keeps all digits, otherwise a string.</summary>
    Plain,
}

/// <summary>The settings of a source task.</summary>
/// <param name="Mode">Null to choose one for each table.</param>
/// <param name="PollInterval">Null if <c>poll.interval.ms</c> is not set.</param>
internal sealed record SourceSettings(
    ConfigValues Config,
    ReadMode? Mode,
    TimeSpan? PollInterval,
    string? Query,
    string Suffix,
    int BatchRows,
    TimeSpan Delay,
    NumberMapping Numbers,
    string Granularity,
    WallClock Clock)
{
    public const string Plain = "plain";

    public static readonly TimeSpan DefaultPollInterval = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The poll interval where bulk reads were chosen automatically. It is long by default, so that whole tables are
    /// not copied every few seconds.
    /// </summary>
    public TimeSpan BulkInterval => PollInterval ?? TimeSpan.FromHours(1);

    /// <summary>Whether the user has neither forbidden rows without a time, nor chosen to skip them.</summary>
    public bool ExpectsNullTimes => Config.Find(SourceConfig.NonNull) is null;

    public string BulkIntervalText =>
        PollInterval is { } interval
            ? string.Create(CultureInfo.InvariantCulture, $"every {interval.TotalSeconds} s")
            : "once an hour";

    public static bool IsPlain(ConfigValues config) =>
        Plain.Equals(config.Find(SourceConfig.Types), StringComparison.OrdinalIgnoreCase);

    public static SourceSettings From(ConfigValues config) => new(
        config,
        ReadModeSetting(config),
        FindPollInterval(config),
        FindQuery(config),
        config.Find(SourceConfig.Suffix) ?? "",
        config.GetInt(SourceConfig.BatchRows),
        config.GetMs(SourceConfig.Delay),
        ReadNumberMapping(config),
        ReadGranularity(config),
        WallClock.FromZoneId(config.Find(Database.Zone)));

    /// <returns>Null if the connector reads tables instead of a query.</returns>
    public static string? FindQuery(ConfigValues config)
    {
        string?[] candidates = [config.Find(SourceConfig.Query), config.Find(SourceConfig.MaskedQuery)];
        var query = candidates.FirstOrDefault(candidate => !string.IsNullOrWhiteSpace(candidate));
        return query?.Trim().TrimEnd(';');
    }

    private static ReadMode? ReadModeSetting(ConfigValues config) =>
        config.Find(SourceConfig.Mode)?.ToLowerInvariant() switch
        {
            null or "" => null,
            "bulk" => ReadMode.Bulk,
            "incrementing" => ReadMode.Incrementing,
            "timestamp" => ReadMode.Timestamp,
            _ => ReadMode.TimestampIncrementing,
        };

    private static TimeSpan? FindPollInterval(ConfigValues config) =>
        config.Find(SourceConfig.PollIntervalMs) is null ? null : config.GetMs(SourceConfig.PollIntervalMs);

    private static NumberMapping ReadNumberMapping(ConfigValues config) =>
        config.Find(SourceConfig.NumericMapping)?.ToLowerInvariant() switch
        {
            "precision_only" => NumberMapping.PrecisionOnly,
            "best_fit" => NumberMapping.BestFit,
            "best_fit_eager_double" => NumberMapping.BestFitEagerDouble,
            null when config.GetBoolean(SourceConfig.LegacyNumericMapping) => NumberMapping.PrecisionOnly,
            null when IsPlain(config) => NumberMapping.Plain,
            _ => NumberMapping.None,
        };

    private static string ReadGranularity(ConfigValues config)
    {
        if (config.Find(SourceConfig.Granularity) is { } granularity)
        {
            return granularity.ToLowerInvariant();
        }

        return IsPlain(config) ? Plain : "connect_logical";
    }
}
