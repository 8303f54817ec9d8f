using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>Where a source's transactions end.</summary>
internal enum TransactionBoundary
{
    /// <summary>After the records of each poll.</summary>
    Poll,

    /// <summary>After a time interval.</summary>
    Interval,

    /// <summary>Where the plug-in decides.</summary>
    Connector,
}

/// <summary>The worker's and the connector's settings for exactly-once sources (KIP-618).</summary>
/// <param name="Interval">For <see cref="TransactionBoundary.Interval"/>.</param>
internal sealed record ExactlyOnce(TransactionBoundary Boundary, TimeSpan Interval)
{
    public const string OffsetsTopic = "offsets.storage.topic";

    private const string WorkerSupport = "exactly.once.source.support";
    private const string Support = "exactly.once.support";
    private const string Required = "required";
    private const string BoundaryName = "transaction.boundary";
    private const string IntervalName = "transaction.boundary.interval.ms";
    private const string Group = "Exactly Once Support";
    private const string Disabled = "disabled";
    private const string Enabled = "enabled";

    private static readonly string[] WorkerModes = [Disabled, "preparing", Enabled];

    public static IReadOnlyList<ConfigKey> Keys { get; } =
    [
        new(
            Support,
            ConfigType.String,
            "Whether the connector has to deliver each record exactly once: 'required' refuses settings with which it does not say that it can, "
            + "'requested' does without that check.")
        {
            Default = "requested", Group = Group, DisplayName = "Exactly once support", Width = ConfigWidth.Short,
            FindProblem = RequireOneOf("REQUIRED", "REQUESTED"),
        },
        new(
            BoundaryName,
            ConfigType.String,
            "Where transactions end: after the records of each call of a task (poll), after a time (interval), "
            + "or where the connector says (connector).")
        {
            Default = "poll", Group = Group, DisplayName = "Transaction Boundary", Width = ConfigWidth.Short,
            FindProblem = RequireOneOf("INTERVAL", "POLL", "CONNECTOR"),
        },
        new(
            IntervalName, ConfigType.Long,
            $"The time between two transactions, in ms, with {BoundaryName}=interval. Without it, the worker's offset.flush.interval.ms.")
        {
            Importance = ConfigImportance.Low,
            Group = Group,
            DisplayName = "Transaction boundary interval",
            Width = ConfigWidth.Short,
            FindProblem = RequireNonNegative,
        },
        new(OffsetsTopic, ConfigType.String, "A topic for the offsets of this connector alone. Without it, they are in the topic of the workers.")
        {
            Importance = ConfigImportance.Low,
            Group = "offsets.topic",
            DisplayName = "Offsets topic",
            Width = ConfigWidth.Long,
            FindProblem = RequireNonBlank,
        },
    ];

    /// <summary>Whether the worker writes the records of all sources, and their offsets, in transactions.</summary>
    /// <exception cref="ConfigException">The worker's setting has an unknown value.</exception>
    public static bool IsEnabled(IReadOnlyDictionary<string, string?> worker)
    {
        var mode = worker.GetValueOrDefault(WorkerSupport) ?? Disabled;
        if (!WorkerModes.Contains(mode, StringComparer.OrdinalIgnoreCase))
        {
            throw new ConfigException(
                WorkerSupport,
                mode,
                $"Write one of {string.Join(", ", WorkerModes).ToUpperInvariant()}, in upper or lower case");
        }

        return mode.Equals(Enabled, StringComparison.OrdinalIgnoreCase);
    }

    /// <exception cref="ConfigException">A setting is wrong.</exception>
    public static ExactlyOnce Of(
        IReadOnlyDictionary<string, string?> connector, IReadOnlyDictionary<string, string?> worker)
    {
        var config = new ConfigDefinition();
        config.AddRange(Keys);
        var values = config.Parse(connector);
        var boundary = Enum.Parse<TransactionBoundary>(values.GetString(BoundaryName), ignoreCase: true);
        var hasInterval = connector.GetValueOrDefault(IntervalName) is not null;
        var interval = hasInterval ? values.GetMs(IntervalName) : WorkerTimes.ReadFlushInterval(worker);
        return new ExactlyOnce(boundary, interval);
    }

    /// <summary>
    /// Checks whether the connector supports what its settings require. Each setting must already be valid by itself.
    /// </summary>
    public static IEnumerable<ConfigProblem> FindProblems(
        SourceConnector connector,
        IReadOnlyDictionary<string, string?> settings,
        IReadOnlyDictionary<string, string?> worker)
    {
        if (Required.Equals(settings.GetValueOrDefault(Support), StringComparison.OrdinalIgnoreCase))
        {
            if (!IsEnabled(worker))
            {
                yield return new ConfigProblem(Support,
                    $"Exactly-once delivery is off for the sources of this worker. Start it with {WorkerSupport}=enabled.");
            }

            if (connector.IsExactlyOnce(connector.Config.Parse(settings)) is not { } isSupported)
            {
                yield return new ConfigProblem(
                    Support,
                    $"The connector does not say whether it can deliver exactly once. If you know that it can, set {Support}=requested, which runs "
                        + "it without this check.");
            }
            else if (!isSupported)
            {
                yield return new ConfigProblem(Support,
                    $"With these settings, the connector cannot deliver exactly once. Change them, or set {Support}=requested.");
            }
        }

        if (nameof(TransactionBoundary.Connector)
            .Equals(settings.GetValueOrDefault(BoundaryName), StringComparison.OrdinalIgnoreCase)
            && !connector.DefinesTransactions(connector.Config.Parse(settings)))
        {
            yield return new ConfigProblem(
                BoundaryName,
                $"With these settings, the connector cannot end transactions itself. Set {BoundaryName} to poll or interval.");
        }
    }

    private static string? RequireNonNegative(object value) => (long)value < 0 ? "Write a number of at least 0" : null;

    private static string? RequireNonBlank(object value) =>
        string.IsNullOrWhiteSpace((string)value) ? "It cannot be empty" : null;

    private static Func<object, string?> RequireOneOf(params string[] values)
    {
        var problem = $"Write one of {string.Join(", ", values)}, in upper or lower case";
        return value => values.Contains((string)value, StringComparer.OrdinalIgnoreCase) ? null : problem;
    }
}
