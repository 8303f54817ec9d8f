using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Platform;

namespace Milena.Connect.Runtime;

/// <summary>
/// This worker's membership in the worker group, which assigns it <see cref="Slots"/> and thereby the jobs to run.
/// </summary>
/// <param name="own">Called with newly assigned slots.</param>
/// <param name="release">Called with revoked slots. They are not reassigned until this callback completes.</param>
internal sealed partial class SlotMember(
    MilenaClient client,
    ConnectOptions options,
    Func<IReadOnlyList<int>, Task> own,
    Func<IReadOnlyList<int>, Task> release,
    ILogger logger) : IAsyncDisposable
{
    private static readonly TimeSpan RetryBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxRetryBackoff = TimeSpan.FromSeconds(10);

    private readonly CancellationTokenSource _stopping = new();
    private Task _running = Task.CompletedTask;

    public void Start() =>
        _running = SupervisedLoop.Restarts((error, pause) => Failed(logger, error, options.Group, pause))
            .WithBackoff(RetryBackoff, MaxRetryBackoff).Start(MaintainMembershipAsync, _stopping.Token);

    /// <summary>Releases all slots, and then leaves the group.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _running;
        _stopping.Dispose();
    }

    private async Task MaintainMembershipAsync()
    {
        // This consumer serves only for the assignment and commits nothing. The store reads the records.
        await using var consumer = client.CreateConsumer<byte[], byte[]>(
            options.Group,
            new ConsumerOptions
            {
                Assignors = [Assignor.CooperativeSticky],
                OffsetReset = OffsetReset.Latest,
                AutoCommitInterval = TimeSpan.Zero,
                SessionTimeout = options.SessionTimeout,
                HeartbeatInterval = options.HeartbeatInterval,
            });
        consumer.Subscribe([options.OffsetTopic], new RebalanceCallbacks
        {
            Assigned = partitions => own([.. partitions.Select(partition => partition.Partition)]),
            Revoked = partitions => release([.. partitions.Select(partition => partition.Partition)]),
        });
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                await consumer.NextBatchAsync(_stopping.Token);
            }
            catch (ClientException e)
            {
                // Keep the consumer, and with it its slots.
                NotShared(logger, options.Group, e.Message);
                await Task.Delay(RetryBackoff, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "This worker has no place in the group {Group}, and tries again: {Reason}")]
    private static partial void NotShared(ILogger log, string group, string reason);

    [LoggerMessage(
        Level = LogLevel.Error,
        Message = "This worker has failed as a member of the group {Group}, and joins again in {Pause}")]
    private static partial void Failed(ILogger log, Exception error, string group, TimeSpan pause);
}
