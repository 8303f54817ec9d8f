using Microsoft.Extensions.Logging;
using Milena.Client;

namespace Milena.Streams;

/// <summary>
/// At-least-once commits: offsets are committed after all output of their records is written. After a crash in between,
/// the records are processed again.
/// </summary>
internal sealed partial class PlainCommits(
    ApplicationSetup setup,
    Consumer<ArraySegment<byte>, ArraySegment<byte>> consumer,
    Producer producer,
    ProducerOutput output,
    ProcessedRecords processed,
    MembershipCheck membership)
    : Commits(setup, output, processed)
{
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long a closing task waits for its service calls. An unresponsive service must not block a rebalance or
    /// a shutdown.
    /// </summary>
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(5);

    private readonly ApplicationSetup _setup = setup;
    private readonly ProducerOutput _output = output;

    /// <summary>The subtopologies that write to a <see cref="TimedTopic"/>.</summary>
    private readonly HashSet<int> _timedTopicWriters = [.. setup.Subtopologies
        .Where(
            subtopology => setup.TimedTopics.Any(topic => topic.Sink is { } sink && subtopology.Nodes.Contains(sink)))
        .Select(subtopology => subtopology.Id)];
    private long _reportedAt = setup.Options.Time.GetTimestamp();

    /// <summary>False if no task has <see cref="RunningTask.AwaitsCalls"/>.</summary>
    private bool _mayAwaitCalls;

    public override Task ReportAsync(IReadOnlyCollection<RunningTask> all)
    {
        _mayAwaitCalls = _mayAwaitCalls && all.Any(running => running.AwaitsCalls);
        if (_mayAwaitCalls)
        {
            var unblocked = all.Where(
                running => running.AwaitsCalls && !running.Task.Context.Calls.HasUnrepeatableCalls)
                .ToList();
            if (unblocked.Count > 0)
            {
                return CommitTasksAsync(unblocked, areEnding: false);
            }
        }

        if (_timedTopicWriters.Count == 0 || _setup.Options.Time.GetElapsedTime(_reportedAt) < ReportInterval)
        {
            return Task.CompletedTask;
        }

        return CommitTimedTopicWritersAsync(all);
    }

    public override ValueTask EnsureAsync() => membership.EnsureMembershipAsync();

    protected override Task CommitNowAsync(
        IReadOnlyCollection<RunningTask> all, IReadOnlyCollection<RunningTask>? ending) =>
        CommitTasksAsync(ending ?? all, areEnding: ending is not null);

    private async Task CommitTimedTopicWritersAsync(IReadOnlyCollection<RunningTask> all)
    {
        var tasks = all.Where(
            running => _timedTopicWriters.Contains(running.Task.Id.Subtopology)
                && running.GetUncommittedOffsets().Any()).ToList();
        if (tasks.Count > 0)
        {
            await CommitTasksAsync(tasks, areEnding: false);
        }

        _reportedAt = _setup.Options.Time.GetTimestamp();
    }

    private async Task CommitTasksAsync(IReadOnlyCollection<RunningTask> tasks, bool areEnding)
    {
        var openTasks = tasks.Where(running => running.HasStartedProcessing).ToList();
        if (areEnding)
        {
            await TryFinishCallsAsync(openTasks, CallTimeout);
        }

        openTasks.ForEach(running => running.AwaitsCalls = false);
        // Write even if no offset has changed: scheduled actions also produce output, and a task that moves restores
        // its state from the changelog.
        await WriteAsync(openTasks);
        await producer.FlushAsync(CancellationToken.None);
        var positions = tasks.Where(running => !running.AwaitsCalls)
            .SelectMany(running => running.GetUncommittedOffsets())
            .ToDictionary();
        if (positions.Count == 0)
        {
            ResumePurging();
            return;
        }

        try
        {
            var sentAt = Moment.Now(_setup.Options.Time);
            await consumer.CommitAsync(positions, CancellationToken.None);
            membership.Confirm(sentAt);
        }
        catch (CommitFailedException e)
        {
            // The group has given the tasks to other members, which start at the last commit. This member learns that
            // at its next read.
            NotCommitted(_setup.Logger, _setup.ApplicationId, e.Message);
            return;
        }

        OnCommitted([.. tasks.Where(running => !running.AwaitsCalls)], positions);
    }

    /// <summary>Writes the tasks' held-back updates first, and then the changes of their stores.</summary>
    /// <remarks>
    /// The committed offset never passes a record that waits for a service call, so reprocessing normally repeats the
    /// call. But if a store change or a scheduled action caused the call, reprocessing would not repeat it once the
    /// store is written. A task with such calls therefore postpones its write and its commit until they have ended.
    /// </remarks>
    protected override async Task WriteAsync(List<RunningTask> tasks)
    {
        tasks.ForEach(running => running.Task.EmitHeldUpdates());
        foreach (var running in tasks.Where(running => running.Task.Context.Calls.HasUnrepeatableCalls))
        {
            running.AwaitsCalls = true;
            _mayAwaitCalls = true;
        }

        tasks = tasks.FindAll(running => !running.AwaitsCalls);
        await _output.WaitForCapacityAsync();
        await producer.FlushAsync(CancellationToken.None);
        if (tasks.Exists(running => running.Task.HasChanges))
        {
            await membership.EnsureMembershipAsync();
        }

        tasks.ForEach(running => running.Task.WriteStores());
        await _output.WaitForCapacityAsync();
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The application {Application} could not store how far it has come: {Reason}")]
    private static partial void NotCommitted(ILogger logger, string application, string reason);
}
