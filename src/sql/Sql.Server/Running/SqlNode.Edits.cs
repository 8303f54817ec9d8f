using System.Text.Json;
using Microsoft.Extensions.Logging;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.Server.Commands;

namespace Milena.Sql.Server.Running;

/// <summary>Writes the definitions of PostgreSQL's port, of which one record holds a whole transaction's.</summary>
internal sealed partial class SqlNode
{
    /// <summary>
    /// How long the topic of a replaced relation stays, for running queries and for nodes that lag behind.
    /// </summary>
    private static readonly TimeSpan ReaderGracePeriod = TimeSpan.FromMinutes(1);

    public StagingAreas Staging { get; }

    /// <summary>Completes when this node has applied all statements that any node has written.</summary>
    public Task CatchUpAsync(CancellationToken cancellation) => _catalog.CatchUpAsync(cancellation);

    /// <summary>Writes edits as one statement, and waits until this node has applied it.</summary>
    /// <param name="prepare">Lists the edits, while no other statement of this node runs. It may create topics.</param>
    /// <exception cref="RejectedException">The user is not authorized to make the edits.</exception>
    /// <exception cref="SqlException">The catalog does not allow them. None is applied.</exception>
    public async Task EditAsync(
        Func<Catalog, IStreamHost, IReadOnlyList<CatalogEdit>> prepare,
        UserPermissions rights,
        CancellationToken cancellation)
    {
        if (_options.QueriesFile is { } file)
        {
            throw new SqlException($"This server runs the statements of {file}, and takes no other definitions.");
        }

        Task<Outcome> applying;
        await _submitLock.WaitAsync(cancellation);
        try
        {
            ThrowIfStatementsAreLost();
            var before = Engine.Catalog;
            var change = await ServiceThreads.Run(() => PrepareEdits(prepare, before, rights), cancellation);
            if (change.Edits.Count == 0)
            {
                return;
            }

            var number = await WriteEditsAsync(change);
            applying = FinishEditsAsync(change, before, number);
            TrackDeletion(applying);
            await ((Task)applying).WaitAsync(_options.ResponseTimeout, cancellation)
                .ConfigureAwait(ServiceThreads.SuppressThrowing);
        }
        finally
        {
            _submitLock.Release();
        }

        // PostgreSQL's protocol cannot report a statement as queued.
        var outcome = await applying.WaitAsync(cancellation);
        if (outcome.Status == Outcome.Error)
        {
            throw SqlError.Of(SqlError.SerializationFailure, rights.Conceal(outcome.Message, Engine.Catalog));
        }
    }

    private EditCatalog PrepareEdits(
        Func<Catalog, IStreamHost, IReadOnlyList<CatalogEdit>> prepare, Catalog catalog, UserPermissions rights)
    {
        var edits = prepare(catalog, new UserHost(_host, GetSchemaRegistry(rights), rights));
        var change = new EditPermissions(rights).Check(edits, catalog);
        return change with { Edits = [.. change.Edits.Select(AddTopicId)] };

        // By the time of the deletion, the name may belong to another topic.
        CatalogEdit AddTopicId(CatalogEdit edit) => edit is RemoveRelation { DeletesTopic: true } remove
            ? remove with { TopicId = _host.FindTopicId(remove.Identity) }
            : edit;
    }

    /// <returns>The offset of the record.</returns>
    private async Task<long> WriteEditsAsync(EditCatalog change)
    {
        var last = change.Edits[^1];
        var id = last is RemoveRelation ? $"table/`{last.Name}`/drop" : $"table/`{last.Name}`/alter";
        var noSettings = new Dictionary<string, string>();
        var command = JsonSerializer.SerializeToUtf8Bytes(
            Command.Of(Command.PlaceholderFor(last.Name), noSettings, noSettings), CommandJson.Default.Command);
        var plan = SavedPlan.Write(change);
        RecordSize.Check("statement with its plan", (3L * id.Length) + command.Length + plan.Length);
        var position = await _commandTopic.SendAsync(id, command, [new(SavedPlan.Header, plan)], _stopping.Token);
        ThrowIfStatementsAreLost();
        return position.Offset;
    }

    /// <summary>Waits for the outcome, and deletes the dropped topics even if the client has stopped waiting.</summary>
    private async Task<Outcome> FinishEditsAsync(EditCatalog change, Catalog before, long number)
    {
        await WhenAppliedAsync(number, _stopping.Token);
        var outcome = GetOutcome(number);
        if (outcome.Status == Outcome.Error)
        {
            return outcome;
        }

        foreach (var remove in change.Edits.OfType<RemoveRelation>())
        {
            if (remove.TopicId is not { } id)
            {
                continue;
            }

            if (MayHaveReaders(remove, change, before))
            {
                TrackDeletion(DeleteTopicLaterAsync(remove.Identity, id));
            }
            else
            {
                await DeleteUnusedTopicAsync(remove.Identity, id);
            }
        }

        return outcome;
    }

    /// <summary>Whether another relation has taken the name by which queries have begun to read this one.</summary>
    private static bool MayHaveReaders(RemoveRelation remove, EditCatalog change, Catalog before)
    {
        var source = before.Sources.Values.FirstOrDefault(candidate => candidate.Topic == remove.Identity);
        return source is not null
            && (source.IsRenamed || change.Edits.OfType<RenameRelation>().Any(rename => rename.NewName == source.Name));
    }

    /// <remarks>If the node stops meanwhile, the next node that starts deletes the topic.</remarks>
    private async Task DeleteTopicLaterAsync(string topic, Guid id)
    {
        await Task.Delay(ReaderGracePeriod, _stopping.Token);
        await DeleteUnusedTopicAsync(topic, id);
    }

    private Task DeleteUnusedTopicAsync(string topic, Guid id) => SupervisedLoop
        .Restarts((error, _) => TopicStays(_logger, topic, error.Message))
        .Unless(error => !FailureClassifier.IsTransient(error), error => TopicStays(_logger, topic, error.Message))
        .RunAsync(() => ServiceThreads.Run(() => DeleteIfUnused(topic, id), _stopping.Token), _stopping.Token);

    private void DeleteIfUnused(string topic, Guid id)
    {
        if (!Engine.Sources.Any(source => source.Topic == topic))
        {
            _host.DeleteTopic(topic, id);
        }
    }

    private void TrackDeletion(Task deletion)
    {
        _topicDeletions[deletion] = true;
        deletion.ContinueWith(ended => _topicDeletions.TryRemove(ended, out _), TaskScheduler.Default);
    }

    /// <summary>Lets a restart finish the deletion of dropped topics.</summary>
    private void TrackEditedTopics(Change change)
    {
        foreach (var remove in (change as EditCatalog)?.Edits.OfType<RemoveRelation>() ?? [])
        {
            if (remove.TopicId is { } id)
            {
                _host.OnTopicDropped(remove.Identity, id);
            }
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The topic {Topic} of a dropped relation is not deleted: {Reason}")]
    private static partial void TopicStays(ILogger log, string topic, string reason);
}
