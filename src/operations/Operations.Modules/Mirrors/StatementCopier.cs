using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Operations.Mirrors.Back;
using Milena.Operations.Mirrors.Groups;
using Milena.Schemas;
using Milena.Security;
using Milena.Sql.Server;
using Milena.Sql.Server.Mirroring;
using Milena.Wire;

namespace Milena.Operations.Modules.Mirrors;

/// <summary>
/// Mirrors SQL statements by passing the topics' cutover states to <see cref="StatementMirror"/>. Does not require a
/// SQL server on this node.
/// </summary>
/// <param name="settings">This node's settings for SQL, by ksqlDB's names.</param>
/// <param name="owner">The owner of the copied queries; null for none.</param>
internal sealed class StatementCopier(
    IReadOnlyDictionary<string, string> settings, Func<ISchemaRegistry> schemas, Requester? owner)
    : IMirrorCopier, IFailbackPrerequisite
{
    private readonly QueryOffsets _offsets = new();
    private StatementMirror? _mirror;

    /// <summary>The context of the current call.</summary>
    private MirrorContext? _context;

    public string Kind => "statements";

    /// <summary>Short, because after a forced cutover a query reprocesses the rows of up to one interval.</summary>
    public TimeSpan Interval => TimeSpan.FromSeconds(2);

    public bool IsWanted(MirrorSettings settings) => settings.SqlServiceId is not null;

    public async Task<IReadOnlyList<MirrorNote>> CopyAsync(MirrorContext context, CancellationToken cancellation)
    {
        var notes = (await GetOrCreateMirror(context).CopyAsync(DescribeTopics(context), cancellation))
            .Select(note => new MirrorNote(note.Subject, note.Text, note.NeedsUser));
        await StorePausedQueriesAsync(context, cancellation);
        if (context.Topics.Any(topic => topic.State is MirrorState.Returning or MirrorState.HandingBack))
        {
            notes = notes.Append(
                new("way back", "Statements do not go back, nor do positions of changed queries or of ksqlDB's."));
        }

        return [.. notes];
    }

    public Task CopyAloneAsync(MirrorContext context, CancellationToken cancellation) =>
        _offsets.CutAsync(context, [], cancellation);

    public Task FinishAloneAsync(
        MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation) =>
        _offsets.CutAsync(context, topics, cancellation);

    /// <summary>
    /// Rejects the cutover while a source query writes to these topics. Even an idle query would write its next results
    /// to the source after the cutover.
    /// </summary>
    public async Task FinishAsync(
        MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation)
    {
        if (topics[0].IsForced)
        {
            await FinishAloneAsync(context, topics, cancellation);
        }

        if (await GetOrCreateMirror(context).FindWritersAsync([.. topics.Select(topic => topic.Name)], cancellation)
            is { Count: > 0 } queries)
        {
            throw new MirrorRejectedException(
                $"Queries of the source write to these topics. Pause them there first: {string.Join(' ', queries.Select(id => $"PAUSE {id};"))}");
        }

        // Copy one last time, because statements that change a stream are not copied after its topic is cut over.
        await CopyAsync(context, cancellation);
        if (!topics[0].IsForced)
        {
            await GetOrCreateMirror(context)
                .CopyStatesAsync([.. topics.Select(topic => topic.Name)], DescribeTopics(context), cancellation);
        }
    }

    public async Task<IReadOnlyList<MirrorNote>> TakeOverAsync(MirrorContext context, CancellationToken cancellation)
    {
        var notes = await GetOrCreateMirror(context).ResumeAllAsync(DescribeTopics(context), cancellation);
        return [.. notes.Select(note => new MirrorNote($"query {note.Subject}", note.Text, note.NeedsUser))];
    }

    public async Task HandBackAsync(
        MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation)
    {
        // What a query has read of a topic that flows back will reach the source.
        var inputs = DescribeTopics(context);
        foreach (var topic in context.Topics.Where(topic => topic.State > MirrorState.Switched))
        {
            var isBlocked = topic.IsPaused || context.BlockedTopics.Contains(topic.Name);
            inputs[topic.Name] = inputs[topic.Name] with
            {
                CommonEnds = isBlocked ? context.CommonEnds(topic) : null,
                IsFailbackBlocked = isBlocked,
            };
        }

        try
        {
            // A round may be using the other instance.
            var mirror = CreateMirror(context);
            var outputs = topics.Select(topic => topic.Name).ToList();
            if (await mirror.FindHandBackObstacleAsync(outputs, inputs, cancellation) is { } obstacle)
            {
                throw new MirrorRejectedException(obstacle);
            }

            await mirror.HandBackAsync(outputs, inputs, cancellation);
        }
        catch (ClientException e) when (e.Code is ErrorCode.NonEmptyGroup or ErrorCode.UnknownMemberId)
        {
            throw new MirrorRejectedException($"A query runs at the source. Pause it there. {e.Message}");
        }
        catch (ClientException e)
            when (e.Code is ErrorCode.TopicAuthorizationFailed or ErrorCode.GroupAuthorizationFailed)
        {
            throw new MirrorRejectedException(
                "The source refuses the state of a query, which would repeat its results there. Allow the mirror Read "
                + "and Delete on the query's group, and Create, Delete and Write on its internal topics. Or TERMINATE "
                + $"the query here, to finish without its state. {e.Message}");
        }
    }

    private static Dictionary<string, MirroredSqlTopic> DescribeTopics(MirrorContext context) =>
        context.Topics.ToDictionary(
            topic => topic.Name,
            topic => new MirroredSqlTopic(topic.State is MirrorState.Switched or MirrorState.Returning)
            {
                CommonEnds = context.CommonEnds(topic),
                IdleQueries = ListIdleQueries(topic),
            });

    /// <remarks>Before any other cutover, a query is paused at the source in order to move it.</remarks>
    private static string[] ListIdleQueries(MirrorTopic topic)
    {
        var hasFailedOver = topic is { IsForced: true, State: >= MirrorState.Switched, Progress.HasFailover: true };
        return hasFailedOver ? [.. topic.Progress.PausedQueries] : [];
    }

    /// <summary>Stores which queries are paused, because a failover cannot ask the source.</summary>
    private async Task StorePausedQueriesAsync(MirrorContext context, CancellationToken cancellation)
    {
        var paused = GetOrCreateMirror(context).ListPausedQueries();
        foreach (var topic in context.FindLatestTopics().Where(topic => topic.State == MirrorState.Following))
        {
            var ids = paused[topic.Name].ToList();
            if (!ids.SequenceEqual(topic.Progress.PausedQueries))
            {
                await context.UpdateProgressAsync([topic], progress => progress.PausedQueries = ids, cancellation);
            }
        }
    }

    private StatementMirror GetOrCreateMirror(MirrorContext context)
    {
        _context = context;
        return _mirror ??= CreateMirror(context);
    }

    private StatementMirror CreateMirror(MirrorContext context)
    {
        return new StatementMirror(
            context.Source,
            context.Own,
            schemas(),
            SqlOptions.Of(settings),
            context.Settings.SqlServiceId!,
            (group, offsets, output, cancellation) =>
                _offsets.CopyAsync(_context!, group, offsets, output, cancellation))
        {
            Owner = owner,
        };
    }
}
