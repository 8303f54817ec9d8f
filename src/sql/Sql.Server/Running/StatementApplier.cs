using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Sql.Execution;
using Milena.Sql.Server.Commands;
using Milena.Sql.Server.Recovery;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Applies the records of the command topic on this node. The effect of a statement depends only on the topic, so that
/// all nodes agree.
/// </summary>
internal sealed partial class StatementApplier(
    Engine engine, ClusterHost host, SharedCatalog catalog, SqlOptions options, ILogger logger)
{
    /// <summary>How many recent outcomes are kept by statement number, for the requests that wait for them.</summary>
    private const int MaxRecentOutcomes = 1000;

    private readonly ConcurrentDictionary<string, Outcome> _outcomes = [];
    private readonly ConcurrentDictionary<long, Outcome> _recentOutcomes = [];

    /// <summary>The origins of the statements that mirrors have written.</summary>
    private readonly HashSet<string> _mirroredOrigins = [];

    /// <summary>Keeps statements from being applied while the host starts the queries that exist at startup.</summary>
    private readonly Lock _applyLock = new();
    private long _nextOffset;
    private volatile bool _hasLostStatements;

    /// <summary>The outcome of the last statement for each command id.</summary>
    public IReadOnlyDictionary<string, Outcome> Outcomes => _outcomes;

    /// <summary>The number of the next statement to apply.</summary>
    public long NextOffset => Volatile.Read(ref _nextOffset);

    /// <summary>
    /// Looks the outcome up by number, not by command id: another node may have written a statement with the same id
    /// right after it.
    /// </summary>
    public Outcome GetOutcome(long number) => _recentOutcomes[number];

    /// <inheritdoc cref="ClusterHost.OnCaughtUp" path="/summary"/>
    public void OnCaughtUp()
    {
        lock (_applyLock)
        {
            host.OnCaughtUp(engine.Sources.Select(source => source.Topic));
        }
    }

    public void ApplyOrHold(ConsumedRecord<string, byte[]> record)
    {
        try
        {
            OnCommandRecord(record);
            catalog.HeldStatement = null;
        }
        catch (Exception e)
        {
            catalog.HeldStatement = new HeldStatement(record.Offset, e);
            throw;
        }
    }

    public void OnTruncated()
    {
        if (!_hasLostStatements)
        {
            _hasLostStatements = true;
            LostStatements(logger, options.CommandTopic);
        }
    }

    public void OnFailed(Exception error, TimeSpan pause) =>
        Waiting(logger, NextOffset, options.CommandTopic, pause, error.Message);

    /// <summary>
    /// Blocks changes after the command topic was truncated. A new statement could depend on a stream that exists only
    /// in this node's memory, unknown to other nodes and lost at the next restart.
    /// </summary>
    public void ThrowIfStatementsAreLost()
    {
        if (_hasLostStatements)
        {
            throw new SqlException(
                $"The topic {options.CommandTopic} has lost statements that this node has applied. Restart the node, and repeat what is missing.");
        }
    }

    private static bool FailsOnEveryNode(Exception error) =>
        error is not LaterVersionException && !FailureClassifier.IsTransient(error);

    /// <summary>
    /// Applies the next statement from the command topic. If an error is specific to this node, the statement is
    /// retried and later statements wait. It cannot be skipped, because the other nodes have applied it.
    /// </summary>
    private void OnCommandRecord(ConsumedRecord<string, byte[]> record)
    {
        ThrowIfStatementsAreLost();
        lock (_applyLock)
        {
            // Skip duplicates. A mirror may write a statement twice while its work moves to another node.
            var origin = CommandRecord.OriginOf(record);
            var isDuplicate = origin is not null && _mirroredOrigins.Contains(origin);
            if (!isDuplicate)
            {
                var outcome = ApplyRecord(record);
                _recentOutcomes[record.Offset] = outcome;
                _outcomes[outcome.CommandId] = outcome;
                if (origin is not null)
                {
                    _mirroredOrigins.Add(origin);
                }
            }

            _recentOutcomes.TryRemove(record.Offset - MaxRecentOutcomes, out _);
            Volatile.Write(ref _nextOffset, record.Offset + 1);
        }

        catalog.Changes.Notify();
    }

    /// <summary>
    /// Applies one record. An error that every node would hit becomes an error outcome, so that a bad record does not
    /// block later ones. Other errors are thrown, so that the record is retried.
    /// </summary>
    /// <exception cref="Exception">The error is local to this node. Nothing was changed.</exception>
    private Outcome ApplyRecord(ConsumedRecord<string, byte[]> record)
    {
        var id = record.Key?.Trim('"') ?? "";
        var before = engine.Catalog;
        try
        {
            var (_, statement, change) = CommandRecord.Read(record, engine);
            if (change is null)
            {
                return new Outcome(id, record.Offset, Outcome.Success, Messages.DescribeNoChange(statement, before));
            }

            var usedTopic = change switch
            {
                AddSource add => add.Source.Topic,
                AddQuery add => add.Sink.Topic,
                EditCatalog { Edits: [AddTable add] } => add.Table.Topic,
                _ => null,
            };
            if (usedTopic is not null)
            {
                host.RefreshTopicMetadata(usedTopic);
            }

            var query = engine.Apply(change, record.Offset, statement.Text);
            TrackEditedTopics(change);
            if (change is RemoveSource { Topic: var (topic, topicId) })
            {
                host.OnTopicDropped(topic, topicId);
            }
            else if (usedTopic is not null)
            {
                host.CancelDeletion(usedTopic);
            }

            return new Outcome(
                id, record.Offset, Outcome.Success, Messages.DescribeChange(change, before, query), query?.Id);
        }
        catch (Exception e) when (FailsOnEveryNode(e) || !ReferenceEquals(before, engine.Catalog))
        {
            // A statement that has already changed the catalog is not retried: it could start its query twice.
            NotDone(logger, record.Offset, options.CommandTopic, e.Message);
            return new Outcome(id, record.Offset, Outcome.Error, e.Message);
        }
    }

    /// <summary>Lets a restart finish the deletion of dropped topics.</summary>
    private void TrackEditedTopics(Change change)
    {
        foreach (var remove in (change as EditCatalog)?.Edits.OfType<RemoveRelation>() ?? [])
        {
            if (remove.TopicId is { } id)
            {
                host.OnTopicDropped(remove.Identity, id);
            }
        }
    }

    [LoggerMessage(
        Level = LogLevel.Error,
        Message = "The topic {Topic} has lost SQL statements that this node has applied. Its queries go on, but it takes no changes until a restart")]
    private static partial void LostStatements(ILogger log, string topic);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The SQL statement at offset {Offset} of {Topic} is not carried out: {Reason}")]
    private static partial void NotDone(ILogger log, long offset, string topic, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "SQL cannot continue at offset {Offset} of {Topic}, and tries again in {Pause}: {Reason}")]
    private static partial void Waiting(ILogger log, long offset, string topic, TimeSpan pause, string reason);
}
