using System.Diagnostics;
using Milena.Faults.Checking;
using Milena.Faults.Nodes;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Faults.Remade;

/// <summary>
/// A group without members whose offset of a topic's first partition is committed, deleted, and asked for.
/// </summary>
/// <remarks>
/// The ledger takes a deletion for a commit of nothing. Each request is sent once: one without a response may be
/// carried out at any time.
/// </remarks>
/// <param name="clock">Runs since the campaign began.</param>
internal sealed class RemadeGroup(ClusterClient client, string name, string topic, Stopwatch clock)
{
    private const int Partition = 0;

    private long _lastOffset;

    public CommitLedger Ledger { get; } = new(name);

    /// <summary>Commits a later offset than before.</summary>
    public void Commit()
    {
        var offset = ++_lastOffset;
        SendAndRecordChange(
            offset,
            coordinator => client.TryRequest<OffsetCommitResponse>(
                coordinator, ApiKey.OffsetCommit, 8, new OffsetCommitRequest
                {
                    GroupId = name,
                    Topics =
                    [
                        new()
                        {
                            Name = topic,
                            Partitions = [new() { PartitionIndex = Partition, CommittedOffset = offset }],
                        },
                    ],
                })?.Topics[0].Partitions[0].ErrorCode == ErrorCode.None);
    }

    public void Delete() => SendAndRecordChange(CommitLedger.Nothing, coordinator =>
        client.TryRequest<DeleteGroupsResponse>(
            coordinator,
            ApiKey.DeleteGroups,
            2,
            new DeleteGroupsRequest { GroupsNames = [name] })?.Results[0].ErrorCode is ErrorCode.None
                or ErrorCode.GroupIdNotFound);

    /// <summary>Fetches the committed offset and checks it against the ledger.</summary>
    /// <returns>False if no coordinator responds.</returns>
    public bool Check()
    {
        var asked = clock.Elapsed;
        var response = client.TryRequest<OffsetFetchResponse>(
            FindCoordinator(), ApiKey.OffsetFetch, 7, new OffsetFetchRequest
            {
                GroupId = name,
                Topics = [new() { Name = topic, PartitionIndexes = [Partition] }],
            });
        if (response is not { ErrorCode: ErrorCode.None, Topics: [{ Partitions: [{ ErrorCode: ErrorCode.None, CommittedOffset: var committed }] }] })
        {
            return false;
        }

        Ledger.See(Partition, committed < 0 ? null : committed, asked, clock.Elapsed);
        return true;
    }

    private void SendAndRecordChange(long offset, Func<int, bool> trySend)
    {
        var coordinator = FindCoordinator();
        var sent = clock.Elapsed;
        Ledger.Try(Partition, offset);
        if (trySend(coordinator))
        {
            Ledger.Acknowledge(Partition, offset, sent, clock.Elapsed);
        }
    }

    /// <returns>-1 where it is not known.</returns>
    private int FindCoordinator() =>
        client.RequestAny<FindCoordinatorResponse>(ApiKey.FindCoordinator, 3, new FindCoordinatorRequest { Key = name })
            .NodeId;
}
