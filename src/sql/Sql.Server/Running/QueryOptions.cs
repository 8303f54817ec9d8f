using System.Globalization;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Sql.Execution;
using Milena.Streams;

namespace Milena.Sql.Server.Running;

/// <summary>Turns the settings of a query, by the names of Kafka Streams, into options.</summary>
internal static class QueryOptions
{
    /// <summary>ksqlDB's own default, more often than Kafka Streams.</summary>
    private const int CommitMs = 2000;

    /// <summary>With exactly once, results are seen at the next commit, and each query behind another one waits for the next.</summary>
    private const int CommitOnceMs = 100;
    public const string Guarantee = "processing.guarantee";

    private static readonly StreamsOptions Usual = new();

    /// <summary>More than that have nothing to do. Each has clients of its own, and a statement that asks for a million of them would end all nodes, and end them again at each start.</summary>
    private const int MostThreads = 100;

    /// <param name="server">The settings of the server. Its guarantee holds for queries whose statement said nothing of it.</param>
    public static StreamsOptions Of(Plan plan, SqlSettings server, ILoggerFactory logs) => Of(plan.Settings[Guarantee] is null ? plan.Settings.With(Guarantee, server[Guarantee]) : plan.Settings, logs) with
    {
        // What was taken over from ksqlDB has no such offsets. Where it has state, that is made again from all there is.
        OffsetReset = plan.Begins is null && plan.Topology.Stores.Count == 0 && plan.Sources.Any(source => BeginsAtEnd(source, plan.Settings)) ? OffsetReset.Latest : OffsetReset.Earliest,
    };

    public static StreamsOptions Of(SqlSettings settings, ILoggerFactory logs) => new()
    {
        ExactlyOnce = IsOnce(settings),
        Threads = Math.Min(Number(settings, "num.stream.threads", 1), MostThreads),
        CommitInterval = TimeSpan.FromMilliseconds(Number(settings, "commit.interval.ms", IsOnce(settings) ? CommitOnceMs : CommitMs)),
        Producer = settings["transaction.timeout.ms"] is null ? Usual.Producer : Usual.Producer with { TransactionTimeout = TimeSpan.FromMilliseconds(Number(settings, "transaction.timeout.ms", 0)) },
        MaxTaskIdle = settings["max.task.idle.ms"] is null or "0" ? TimeSpan.Zero : TimeSpan.FromMilliseconds(Number(settings, "max.task.idle.ms", 0)),
        ReplicationFactor = settings["replication.factor"] is null ? null : Number(settings, "replication.factor", 1),
        // What another query has written and not committed would count twice where that one begins again.
        Consumer = Reading,
        OnUnreadable = failed => Trouble.SparesRecord(failed.Error) || FailsOnUnreadable(settings) ? ErrorResponse.Fail : ErrorResponse.Continue,
        // A query that has failed shows why, and starts again by itself.
        OnFailure = _ => FailureResponse.Stop,
        Logs = logs,
    };

    private static bool FailsOnUnreadable(SqlSettings settings) =>
        "true".Equals(settings["ksql.fail.on.deserialization.error"], StringComparison.OrdinalIgnoreCase);

    /// <summary>Before a statement is kept: its query would fail for ever.</summary>
    /// <exception cref="SqlException">A query cannot run with these settings.</exception>
    public static void Check(SqlSettings settings)
    {
        var options = Of(settings, NullLoggerFactory.Instance);
        try
        {
            options.Check();
        }
        catch (ArgumentException)
        {
            throw new SqlException($"With {Guarantee} exactly_once_v2, transaction.timeout.ms has to be longer than commit.interval.ms, which is {options.CommitInterval.TotalMilliseconds:F0}.");
        }
    }

    /// <summary>For the settings that come with a statement.</summary>
    /// <param name="server">Its own, which name those that statements must not change.</param>
    /// <exception cref="SqlException">One of them is given.</exception>
    public static void CheckGiven(IReadOnlyDictionary<string, string> given, SqlSettings server)
    {
        var own = new SqlSettings(given);
        var denied = (server["ksql.properties.overrides.denylist"] ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).Where(name => own[name] is not null).ToList();
        if (denied.Count > 0)
        {
            throw new SqlException($"One or more properties overrides set locally are prohibited by the KSQL server (use UNSET to reset their default value): [{string.Join(", ", denied)}]");
        }
    }

    /// <summary>How readers read who are shown the results: what another query has written and not committed may never come to be.</summary>
    public static ConsumerOptions Reading { get; } = Usual.Consumer with { ReadCommitted = true };

    /// <summary>Whether a query reads only what comes. Without a setting, tables are read from their beginning: they are what was written to them.</summary>
    /// <exception cref="SqlException">There is no such place to begin.</exception>
    public static bool BeginsAtEnd(Source source, SqlSettings settings) => settings["auto.offset.reset"]?.ToLowerInvariant() switch
    {
        null => !source.IsTable,
        "latest" => true,
        "earliest" => false,
        var other => throw new SqlException($"Invalid value {other} for configuration auto.offset.reset: String must be one of: latest, earliest"),
    };

    /// <summary>Whether a query counts each record once. The older names mean the same.</summary>
    /// <exception cref="SqlException">There is no such guarantee.</exception>
    public static bool IsOnce(SqlSettings settings) => settings[Guarantee]?.ToLowerInvariant() switch
    {
        null or "at_least_once" => false,
        "exactly_once" or "exactly_once_beta" or "exactly_once_v2" => true,
        var other => throw new SqlException($"Invalid value {other} for configuration {Guarantee}: String must be one of: at_least_once, exactly_once_v2"),
    };

    /// <exception cref="SqlException">The value is no number above 0.</exception>
    private static int Number(SqlSettings settings, string name, int usual) => settings[name] is not { } text ? usual
        : int.TryParse(text, CultureInfo.InvariantCulture, out var number) && number > 0 ? number : throw new SqlException($"Invalid value {text} for configuration {name}: it takes a whole number above 0.");
}
