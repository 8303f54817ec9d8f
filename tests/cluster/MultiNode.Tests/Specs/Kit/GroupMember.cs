using Akka.Actor;
using Akka.TestKit;
using Milena.Client;
using Milena.Model;
using Milena.Support;

namespace Milena.MultiNode.Tests.Specs.Kit;

/// <summary>
/// A member of a classic consumer group. It reads in the background, and reports its assignments and records to probes.
/// </summary>
public sealed class GroupMember : IAsyncDisposable
{
    public const string Group = "billing";

    private static readonly TopicPartition FirstPartition = new(SpecClient.Topic, 0);

    private readonly Consumer<string, int> _consumer;
    private readonly TestProbe _assignments;
    private readonly TestProbe _records;
    private readonly CancellationTokenSource _stopping;
    private readonly Task _reading;
    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _holdsRebalance;

    internal GroupMember(MilenaClient client, Func<TestProbe> createProbe, CancellationToken aborted)
    {
        _assignments = createProbe();
        _records = createProbe();
        _stopping = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        // An eager assignor: the member gives up its partitions before it joins again, so it can keep a rebalance open.
        _consumer = client.CreateConsumer<string, int>(Group, new ConsumerOptions
        {
            GroupProtocol = GroupProtocol.Classic,
            Assignors = [Assignor.Range],
            HeartbeatInterval = TimeSpan.FromMilliseconds(100),
            SessionTimeout = Wait.Timeout,
            MaxPollInterval = Wait.Timeout,
        });
        _consumer.Subscribe([SpecClient.Topic], new RebalanceCallbacks
        {
            Revoked = _ => _holdsRebalance ? _released.Task : Task.CompletedTask,
            Shared = () =>
            {
                _assignments.Ref.Tell(
                    _consumer.Assignment.Select(partition => partition.Partition).Order().ToArray(),
                    ActorRefs.NoSender);
                return Task.CompletedTask;
            },
        });
        _reading = Task.Run(ReadAsync, CancellationToken.None);
    }

    /// <summary>The next rebalance waits for this member until <see cref="ReleaseRebalance"/>.</summary>
    public void HoldRebalance() => _holdsRebalance = true;

    public void ReleaseRebalance() => _released.TrySetResult();

    /// <summary>The partitions of this member after the next rebalance.</summary>
    public async Task<int[]> ExpectAssignmentAsync() =>
        await _assignments.ExpectMsgAsync<int[]>(Wait.Timeout, "an assignment", _stopping.Token);

    /// <summary>The number in the next record that this member reads.</summary>
    public async Task<int> ExpectRecordAsync() =>
        await _records.ExpectMsgAsync<int>(Wait.Timeout, "a record", _stopping.Token);

    public async Task<long> CommittedOffsetAsync() =>
        (await _consumer.CommittedAsync([FirstPartition], _stopping.Token))[FirstPartition].Offset;

    public async ValueTask DisposeAsync()
    {
        ReleaseRebalance();
        await _stopping.CancelAsync();
        await _reading;
        await _consumer.DisposeAsync();
        _stopping.Dispose();
    }

    /// <summary>Reads records, and commits each one before reporting it to the probe.</summary>
    private async Task ReadAsync()
    {
        try
        {
            while (true)
            {
                var record = await _consumer.NextAsync(_stopping.Token);
                await _consumer.CommitAsync(record, _stopping.Token);
                _records.Ref.Tell(record.Value, ActorRefs.NoSender);
            }
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            // The spec is over.
        }
        catch (ClientException e)
        {
            // Send the exception to both probes, so that a pending expectation fails and shows it.
            _records.Ref.Tell(e, ActorRefs.NoSender);
            _assignments.Ref.Tell(e, ActorRefs.NoSender);
        }
    }
}
