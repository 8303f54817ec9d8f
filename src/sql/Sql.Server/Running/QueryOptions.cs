using System.Globalization;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Views;
using Milena.Streams;

namespace Milena.Sql.Server.Running;

/// <summary>Converts a query's settings, which use Kafka Streams names, into <see cref="StreamsOptions"/>.</summary>
internal static class QueryOptions
{
    /// <summary>ksqlDB's default, which is shorter than that of Kafka Streams.</summary>
    private const int DefaultCommitMs = 2000;

    /// <summary>
    /// The interval with exactly-once. It is short because results become visible only at a commit, and each query in a
    /// chain adds one interval.
    /// </summary>
    private const int ExactlyOnceCommitMs = 100;
    public const string Guarantee = "processing.guarantee";

    private const string Heartbeat = "heartbeat.interval.ms";
    private const string ConsumerHeartbeat = $"consumer.{Heartbeat}";
    private const string Session = "session.timeout.ms";
    private const string ConsumerSession = $"consumer.{Session}";
    private const string Purge = "repartition.purge.interval.ms";
    private const int MinIntervalMs = 100;

    // The range that brokers accept by default.
    private static readonly TimeSpan MinSessionTimeout = TimeSpan.FromSeconds(6);
    private static readonly TimeSpan MaxSessionTimeout = TimeSpan.FromMinutes(30);

    private static readonly TimeSpan MaxPurgeInterval = TimeSpan.FromHours(1);
    private static readonly StreamsOptions Defaults = new();

    /// <summary>
    /// Caps <c>num.stream.threads</c>; more threads would be idle. Each thread has its own clients, so without a cap a
    /// huge value would crash every node, and would do so again whenever the statement is replayed.
    /// </summary>
    private const int MaxThreads = 100;

    /// <param name="server">
    /// The server's settings. Its processing guarantee applies to queries whose statement sets none.
    /// </param>
    public static StreamsOptions Of(Plan plan, SqlSettings server, ILoggerFactory logs)
    {
        if (plan.View is not null)
        {
            // Output is invisible until it is committed, so a view emits only each group's last change per commit.
            return Of(WithViewGuarantee(plan.Settings), logs) with
            {
                EmitsEagerly = false,
                IdlePartitionTimeout = plan.View.IdleTimeout,
                Tables = FindTableStoresByTopic(plan.Topology),
            };
        }

        var settings = plan.Settings;
        if (settings[Guarantee] is null)
        {
            settings = settings.With(Guarantee, server[Guarantee]);
        }

        return Of(settings, logs);
    }

    /// <summary>
    /// Forces exactly-once processing, which views require: a record processed twice would corrupt their rows
    /// permanently.
    /// </summary>
    public static SqlSettings WithViewGuarantee(SqlSettings settings) => settings.With(Guarantee, "exactly_once_v2");

    /// <summary>
    /// Finds the input topics that a new persistent query reads from the end. A materialized view reads all of its
    /// inputs from the beginning.
    /// </summary>
    public static IEnumerable<string> FindTopicsReadFromEnd(AddQuery query)
    {
        var sources = query.Planned?.From.Sources
            ?? query.PlannedView!.Value.View.Sources.Where(source => !source.IsTable && query.Sink.View is null);
        return sources.Where(source => BeginsAtEnd(source, query.Settings)).Select(source => source.Topic).Distinct();
    }

    public static StreamsOptions Of(SqlSettings settings, ILoggerFactory logs) => new()
    {
        ExactlyOnce = IsExactlyOnce(settings),
        Threads = Math.Min(FindPositiveInteger(settings, "num.stream.threads") ?? 1, MaxThreads),
        CommitInterval = GetCommitInterval(settings),
        Producer = GetProducerOptions(settings),
        HasGivenTransactionTimeout = FindPositiveInteger(settings, "transaction.timeout.ms") is not null,
        MaxTaskIdle = GetMaxTaskIdle(settings),
        MaxTimeAhead = FindPositiveInteger(settings, "ksql.timestamp.after.max.ms") * TimeSpan.FromMilliseconds(1),
        ReplicationFactor = FindPositiveInteger(settings, "replication.factor"),
        PurgeInterval = FindInterval(settings, Purge, MaxPurgeInterval) ?? Defaults.PurgeInterval,
        // Read only committed records. Otherwise another query's uncommitted results would count twice if that query
        // restarts.
        Consumer = Reading with
        {
            SessionTimeout = GetSessionTimeout(settings),
            HeartbeatInterval = GetHeartbeatInterval(settings),
        },
        OnUnreadable = failed =>
        {
            var mustFail = FailureClassifier.MayRecordBeValid(failed.Error) || FailsOnUnreadable(settings);
            return mustFail ? ErrorResponse.Fail : ErrorResponse.Continue;
        },
        // A failed query reports its error and restarts by itself.
        OnFailure = _ => FailureResponse.Stop,
        // The server checks the state of queries, because it can also rebuild them.
        ChecksState = false,
        Logs = logs,
    };

    private static TimeSpan GetCommitInterval(SqlSettings settings)
    {
        var defaultMs = IsExactlyOnce(settings) ? ExactlyOnceCommitMs : DefaultCommitMs;
        return TimeSpan.FromMilliseconds(FindPositiveInteger(settings, "commit.interval.ms") ?? defaultMs);
    }

    private static ProducerOptions GetProducerOptions(SqlSettings settings)
    {
        if (FindPositiveInteger(settings, "transaction.timeout.ms") is not { } timeoutMs)
        {
            return Defaults.Producer;
        }

        return Defaults.Producer with { TransactionTimeout = TimeSpan.FromMilliseconds(timeoutMs) };
    }

    private static TimeSpan GetMaxTaskIdle(SqlSettings settings)
    {
        if (settings["max.task.idle.ms"] == "0")
        {
            return TimeSpan.Zero;
        }

        return TimeSpan.FromMilliseconds(FindPositiveInteger(settings, "max.task.idle.ms") ?? 0);
    }

    /// <returns>Null if the view reads only streams.</returns>
    private static ILookup<string, string>? FindTableStoresByTopic(Topology view)
    {
        var tables = view.Nodes.SelectMany(node => node.Stores, (node, store) => (Node: node, Store: store))
            .Where(use => use.Store.StartsWith(ViewTopology.TablePrefix, StringComparison.Ordinal))
            .DistinctBy(use => use.Store)
            .ToLookup(use => FindSourceTopic(use.Node), use => use.Store);
        return tables.Count == 0 ? null : tables;

        static string FindSourceTopic(NodeDefinition node) =>
            node is SourceDefinition source ? source.Topics[0] : FindSourceTopic(node.Parents[0]);
    }

    private static TimeSpan GetSessionTimeout(SqlSettings settings)
    {
        var timeout = FindInterval(settings, ConsumerSession, MaxSessionTimeout)
            ?? FindInterval(settings, Session, MaxSessionTimeout)
            ?? Reading.SessionTimeout;
        return timeout < MinSessionTimeout ? MinSessionTimeout : timeout;
    }

    /// <summary>
    /// Returns the heartbeat interval, capped at a third of the session timeout so that the member stays in its group.
    /// </summary>
    private static TimeSpan GetHeartbeatInterval(SqlSettings settings)
    {
        var max = GetSessionTimeout(settings) / 3;
        return FindInterval(settings, ConsumerHeartbeat, max)
            ?? FindInterval(settings, Heartbeat, max)
            ?? Reading.HeartbeatInterval;
    }

    /// <summary>
    /// Reads an interval and clamps it to the valid range. Invalid values cannot be rejected, because a stored
    /// query may contain one.
    /// </summary>
    /// <returns>Null if the setting is missing or not an integer.</returns>
    private static TimeSpan? FindInterval(SqlSettings settings, string name, TimeSpan max)
    {
        if (!long.TryParse(settings[name], CultureInfo.InvariantCulture, out var ms))
        {
            return null;
        }

        return TimeSpan.FromMilliseconds(Math.Clamp(ms, MinIntervalMs, max.TotalMilliseconds));
    }

    private static bool FailsOnUnreadable(SqlSettings settings) =>
        "true".Equals(settings["ksql.fail.on.deserialization.error"], StringComparison.OrdinalIgnoreCase);

    /// <inheritdoc cref="Check(SqlSettings)"/>
    public static void Check(Statement statement, SqlSettings settings, Catalog catalog)
    {
        switch (statement)
        {
            // Views, and queries that only the view planner can run, always use exactly-once processing.
            case CreateView:
            case CreateAs create
                when ViewRouting.FindPlannerLimitation(create.Query, catalog, settings.Functions, isPush: false)
                    is not null:
                Check(WithViewGuarantee(settings));
                break;
            case CreateAs or InsertInto:
                Check(settings);
                break;
        }
    }

    /// <summary>
    /// Validates a query's settings before its statement is stored. With invalid settings, the query would fail
    /// forever.
    /// </summary>
    /// <exception cref="SqlException">A query cannot run with these settings.</exception>
    public static void Check(SqlSettings settings)
    {
        var options = Of(settings, NullLoggerFactory.Instance);
        try
        {
            options.Validate();
        }
        catch (ArgumentException)
        {
            throw new SqlException(
                $"With {Guarantee} exactly_once_v2, transaction.timeout.ms has to be longer than commit.interval.ms, "
                    + $"which is {options.CommitInterval.TotalMilliseconds:F0}.");
        }
    }

    /// <summary>Checks the settings that come with a statement against the server's deny list.</summary>
    /// <param name="server">The server's settings, which list the settings that statements must not override.</param>
    /// <exception cref="SqlException">The statement overrides a denied setting.</exception>
    public static void CheckDenyList(IReadOnlyDictionary<string, string> given, SqlSettings server)
    {
        var overrides = new SqlSettings(given);
        var denied = (server[KnownSettings.DenyList] ?? "")
            .Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            .Where(name => overrides[name] is not null)
            .ToList();
        if (denied.Count > 0)
        {
            throw new SqlException(
                $"This server does not let a request set [{string.Join(", ", denied)}]. Remove them from the request, or UNSET them.");
        }
    }

    /// <summary>
    /// The consumer options of queries. They read only committed records, because another query's uncommitted results
    /// may be aborted.
    /// </summary>
    public static ConsumerOptions Reading { get; } = Defaults.Consumer with { ReadCommitted = true };

    /// <summary>
    /// Whether a query reads only the new records of a source. By default, tables and views are read from the
    /// beginning, because their current contents depend on all their records.
    /// </summary>
    /// <exception cref="SqlException">The value of <c>auto.offset.reset</c> is invalid.</exception>
    public static bool BeginsAtEnd(Source source, SqlSettings settings) =>
        settings["auto.offset.reset"]?.ToLowerInvariant() switch
        {
            null => !source.IsTable && source.View is null,
            "latest" => true,
            "earliest" => false,
            var other => throw new SqlException($"auto.offset.reset takes latest or earliest, and not '{other}'."),
        };

    /// <summary>
    /// Whether a query runs with exactly-once processing. The older names of the guarantee mean the same.
    /// </summary>
    /// <exception cref="SqlException">There is no such guarantee.</exception>
    public static bool IsExactlyOnce(SqlSettings settings) => settings[Guarantee]?.ToLowerInvariant() switch
    {
        null or "at_least_once" => false,
        "exactly_once" or "exactly_once_beta" or "exactly_once_v2" => true,
        var other =>
            throw new SqlException($"{Guarantee} takes at_least_once or exactly_once_v2, and not '{other}'."),
    };

    /// <exception cref="SqlException">The value is not a positive integer.</exception>
    private static int? FindPositiveInteger(SqlSettings settings, string name)
    {
        if (settings[name] is not { } text)
        {
            return null;
        }

        if (!int.TryParse(text, CultureInfo.InvariantCulture, out var number) || number <= 0)
        {
            throw new SqlException($"{name} takes a whole number above 0, and not '{text}'.");
        }

        return number;
    }
}
