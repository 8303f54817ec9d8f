using Microsoft.Extensions.Logging;
using Milena.Client;

namespace Milena.Streams;

/// <summary>Stores positions when all is written that follows from the records before them. After a crash between the two, these records are processed again.</summary>
internal sealed partial class PlainCommits(
    ApplicationSetup setup, Consumer<byte[], byte[]> consumer, Producer producer, ProducerOutput output, ProcessedRecords processed, MembershipCheck membership)
    : Commits(setup, output, processed)
{
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(1);

    private readonly ApplicationSetup _setup = setup;
    private readonly ProducerOutput _output = output;

    /// <summary>The parts of the topology that write to a <see cref="TimedTopic"/>.</summary>
    private readonly HashSet<int> _awaited = [.. setup.Parts.Where(part => setup.TimedTopics.Any(topic => part.Nodes.Contains(topic.Sink)))
        .Select(part => part.Id)];
    private long _reportedAt = setup.Options.Time.GetTimestamp();

    public override Task ReportAsync(IReadOnlyCollection<RunningTask> all)
    {
        if (_awaited.Count == 0 || _setup.Options.Time.GetElapsedTime(_reportedAt) < ReportInterval)
        {
            return Task.CompletedTask;
        }

        _reportedAt = _setup.Options.Time.GetTimestamp();
        var tasks = all.Where(running => _awaited.Contains(running.Task.Id.Part) && running.Uncommitted().Any()).ToList();
        return tasks.Count == 0 ? Task.CompletedTask : CommitNowAsync(all, tasks);
    }

    public override ValueTask EnsureAsync() => membership.EnsureAsync();

    protected override async Task CommitNowAsync(IReadOnlyCollection<RunningTask> all, IReadOnlyCollection<RunningTask>? ending)
    {
        var tasks = ending ?? all;
        // Also without a position: scheduled actions write too, and tasks that go on elsewhere read what their stores have written.
        await WriteAsync([.. tasks.Where(running => running.IsAnnounced)]);
        await producer.FlushAsync(CancellationToken.None);
        var positions = tasks.SelectMany(running => running.Uncommitted()).ToDictionary();
        if (positions.Count == 0)
        {
            return;
        }

        try
        {
            var sent = Moment.Now(_setup.Options.Time);
            await consumer.CommitAsync(positions, CancellationToken.None);
            membership.Confirm(sent);
        }
        catch (CommitFailedException e)
        {
            // The group has given the tasks to others, which begin at the last commit. This member hears of it with the next records.
            NotCommitted(_setup.Logger, _setup.ApplicationId, e.Message);
            return;
        }

        Committed(tasks, positions);
    }

    /// <summary>First all that tasks have to tell, then the changes of their stores.</summary>
    protected override async Task WriteAsync(List<RunningTask> tasks)
    {
        tasks.ForEach(running => running.Task.Tell());
        await _output.RoomAsync();
        await producer.FlushAsync(CancellationToken.None);
        if (tasks.Exists(running => running.Task.HasChanges))
        {
            await membership.EnsureAsync();
        }

        tasks.ForEach(running => running.Task.WriteStores());
        await _output.RoomAsync();
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "The application {Application} could not store how far it has come: {Reason}")]
    private static partial void NotCommitted(ILogger logger, string application, string reason);
}
