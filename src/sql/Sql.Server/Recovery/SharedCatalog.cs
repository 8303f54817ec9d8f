using System.Text.Json;
using Milena.Client;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.Server.Commands;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Recovery;

/// <summary>Lets running queries see each other, and agree on recovery steps through the command topic.</summary>
/// <param name="commandTopic">Null for a server that runs a file of statements.</param>
internal sealed class SharedCatalog(Func<Catalog> getCatalog, SharedTopic? commandTopic)
{
    /// <summary>Signals that a statement was applied, or that a query's status has changed on this node.</summary>
    public ChangeSignal Changes { get; } = new();

    public Catalog Current => getCatalog();

    public IReadOnlyList<Plan> Queries => getCatalog().Queries;

    /// <summary>The statement that keeps this catalog behind those of other nodes; null if there is none.</summary>
    public HeldStatement? HeldStatement { get; set; }

    public bool CanRecover => commandTopic is not null;

    public IEnumerable<Plan> FindWriters(string topic) => Queries.Where(query => query.Sink.Topic == topic);

    public IEnumerable<Plan> FindReaders(string topic) => Queries.Where(query => query.Reads(topic));

    /// <inheritdoc cref="Streams.StreamsOptions.FindCutGroup"/>
    public string? FindCutGroup(string topic, SqlOptions options) =>
        FindWriters(topic).ToList() is [{ Topology.SingleTask: not null, Outdated: null } view]
            ? options.GroupOf(view)
            : null;

    /// <summary>The queries that feed a query through any chain; in a loop, also the query itself.</summary>
    public List<Plan> FindUpstream(Plan query)
    {
        var upstream = new List<Plan>();
        var visitedTopics = new HashSet<string>();
        var pending = new Queue<Plan>([query]);
        while (pending.TryDequeue(out var reader))
        {
            var topics = reader.Sources.Select(source => source.Topic).Where(visitedTopics.Add);
            foreach (var writer in topics.SelectMany(FindWriters))
            {
                upstream.Add(writer);
                pending.Enqueue(writer);
            }
        }

        return upstream;
    }

    /// <summary>Whether a query must recover before another. Queries in a loop have no order.</summary>
    public bool Precedes(Plan first, Plan second) => Feeds(first, second) && !Feeds(second, first);

    /// <summary>Completes when this node has applied all statements that are written.</summary>
    public Task CatchUpAsync(CancellationToken cancellation) =>
        commandTopic?.CatchUpAsync(cancellation) ?? Task.CompletedTask;

    /// <summary>Completes when this node has applied the step, or has found it outdated.</summary>
    public async Task WriteStepAsync(Plan query, RecoverQuery step, CancellationToken cancellation)
    {
        var noSettings = new Dictionary<string, string>();
        var command = Command.Of(Command.PlaceholderFor(query.Sink), noSettings, noSettings);
        var position = await commandTopic!.SendAsync(
            $"resume/{query.Id}/execute",
            JsonSerializer.SerializeToUtf8Bytes(command, CommandJson.Default.Command),
            [new(SavedPlan.Header, SavedPlan.Write(step))],
            cancellation);
        await commandTopic.WaitAsync(partition: 0, position.Offset, cancellation);
    }

    public async Task WhenAsync(Func<bool> condition, CancellationToken cancellation)
    {
        for (var changed = Changes.Next(); !condition(); changed = Changes.Next())
        {
            await changed.WaitAsync(cancellation);
        }
    }

    private bool Feeds(Plan writer, Plan reader) => FindUpstream(reader).Exists(query => query.Id == writer.Id);
}
