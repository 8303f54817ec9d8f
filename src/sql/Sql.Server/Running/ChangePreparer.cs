using Milena.Client;
using Milena.Platform;
using Milena.Schemas;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Server.Mirroring;
using Milena.Sql.Server.Recovery;

namespace Milena.Sql.Server.Running;

/// <summary>Authorizes and validates a new statement, and turns it into the change that all nodes apply.</summary>
/// <remarks>No other statement of this node may run meanwhile. Preparing may create topics and schemas.</remarks>
/// <param name="getSchemaRegistry">Returns the schema registry with a user's rights.</param>
internal sealed class ChangePreparer(
    MilenaClient client,
    Engine engine,
    ClusterHost host,
    SharedCatalog shared,
    StatementApplier applier,
    Func<UserPermissions, ISchemaRegistry> getSchemaRegistry,
    SqlOptions options)
{
    /// <returns>Null if the statement has nothing to change.</returns>
    public async Task<Change?> PrepareAsync(
        Statement statement,
        Catalog before,
        IReadOnlyDictionary<string, string> settings,
        UserPermissions rights,
        CancellationToken cancellation)
    {
        // Preparing blocks on the cluster, so it must not run on a thread that serves requests.
        var change = await ServiceThreads.Run(() => PrepareChange(statement, before, settings, rights), cancellation);
        if (change is null)
        {
            return null;
        }

        if (statement is ResumeQuery resume)
        {
            await CopiedQueries.CheckResumeAsync(client.Admin, resume, before, cancellation);
        }

        if (statement is ResumeQuery { Id: { } queryId, Choice: { } choice })
        {
            await RecoverQueryAsync(queryId, choice, cancellation);
        }

        change = await AddClusterStateAsync(change, before, cancellation);
        return new QueryOwners(options).AssignOwner(change, rights.Caller, before);
    }

    public EditCatalog PrepareEdits(
        Func<Catalog, IStreamHost, IReadOnlyList<CatalogEdit>> prepare, Catalog catalog, UserPermissions rights)
    {
        var edits = prepare(catalog, new UserHost(host, getSchemaRegistry(rights), rights));
        var change = new EditPermissions(rights).Check(edits, catalog);
        return change with { Edits = [.. change.Edits.Select(AddTopicId)] };

        // By the time of the deletion, the name may belong to another topic.
        CatalogEdit AddTopicId(CatalogEdit edit) => edit is RemoveRelation { DeletesTopic: true } remove
            ? remove with { TopicId = host.FindTopicId(remove.Identity) }
            : edit;
    }

    /// <returns>Null if the statement has nothing to change.</returns>
    private Change? PrepareChange(
        Statement statement, Catalog catalog, IReadOnlyDictionary<string, string> settings, UserPermissions rights)
    {
        statement = new DefaultTopics(catalog, engine.Settings.With(settings), host).Assign(statement);

        // Authorize under the submit lock, because a concurrent statement may have changed what the names refer to.
        rights.Check(statement, catalog, engine.Settings.With(settings));
        QueryOptions.CheckDenyList(settings, engine.Settings);
        QueryOptions.Check(statement, engine.Settings.With(settings), catalog);
        CopiedQueries.CheckReplacement(statement, catalog);

        var userHost = new UserHost(host, getSchemaRegistry(rights), rights);
        var change = engine.Prepare(statement, engine.Settings.With(settings), topicCreator: userHost);
        CheckPartitions(statement, change);
        if (change is PauseOrResume { IsPaused: false } resume)
        {
            return CopiedQueries.WithNewGroups(resume, engine.Catalog);
        }

        return change;
    }

    /// <summary>
    /// Checks PARTITIONS against an existing topic. Only new statements are checked, because statements in a command
    /// topic taken over from ksqlDB may have outdated counts.
    /// </summary>
    /// <exception cref="SqlException">The topic already exists with a different number of partitions.</exception>
    private void CheckPartitions(Statement statement, Change? change)
    {
        var (topic, properties) = (statement, change) switch
        {
            (CreateSource create, AddSource add) => (add.Source.Topic, create.Properties),
            (CreateAs create, AddQuery add) => (add.Sink.Topic, create.Properties),
            (CreateView create, AddQuery add) => (add.Sink.Topic, new ViewProperties(create).Common.Given),
            _ => ("", new Dictionary<string, object?>()),
        };
        if (new SourceProperties(properties).Partitions is not { } wanted)
        {
            return;
        }

        if (host.PartitionsOf(topic) is { } found && found != wanted)
        {
            throw new SqlException(
                $"The topic '{topic}' exists with {found} partitions, and PARTITIONS says {wanted}. Remove PARTITIONS, or name another topic.");
        }
    }

    private async Task RecoverQueryAsync(string id, RecoveryChoice choice, CancellationToken cancellation)
    {
        var query = engine.Queries.FirstOrDefault(plan => plan.Id == id)
            ?? throw new SqlException($"The query {id} was terminated meanwhile.");
        var check = await StateCheck.ReadAsync(client, query, options.GroupOf(query), cancellation);
        var step = await new RecoveryPlanner(client, shared, check).CreateStepAsync(choice, cancellation);
        await shared.WriteStepAsync(query, step, cancellation);
    }

    /// <summary>Adds what all nodes must agree on: a query's id and start offsets, or a dropped topic's id.</summary>
    private async ValueTask<Change> AddClusterStateAsync(Change change, Catalog catalog, CancellationToken cancellation)
    {
        if (change is AddQuery query)
        {
            var views = new ViewTopics(client);
            await views.CheckUnusedAsync(query, cancellation);
            query = await host.AssignIdAndStartOffsetsAsync(query, applier.NextOffset, cancellation);
            query = await views.AssignStartOffsetsAsync(query, cancellation);
            return await new StartOffsets(client).MarkLogsAsync(query, cancellation);
        }

        if (change is RemoveSource { DeletesTopic: true } drop
            && catalog.Sources.TryGetValue(drop.Name, out var source))
        {
            // Save the topic's id: by the time of the deletion, the name may belong to another topic.
            var topicId = await ServiceThreads.Run(() => host.FindTopicId(source.Topic), cancellation);
            if (topicId is not null)
            {
                return drop with { Topic = (source.Topic, topicId.Value) };
            }
        }

        return change;
    }
}
