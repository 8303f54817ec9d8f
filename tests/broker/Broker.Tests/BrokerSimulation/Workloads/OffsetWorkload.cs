namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>
/// Commits offsets, and reads back those whose commit has failed. An offset that was acknowledged or read must stay.
/// </summary>
/// <remarks>Each offset has a group of its own, so that no later commit can hide its loss.</remarks>
internal sealed class OffsetWorkload(SimulatedCluster cluster, SimulatedPartition partition) : IWorkload
{
    private const int ClientCount = 2;

    private static readonly TimeSpan MaxPause = TimeSpan.FromMilliseconds(800);

    private readonly SimulatedClient _client = cluster.CreateClient("offsets");
    private readonly List<long> _confirmedOffsets = [];
    private long _lastOffset;

    public Task RunAsync() => _client.Process.RunAllAsync([.. Enumerable.Repeat(RunClientAsync, ClientCount)]);

    public Task CheckAsync() => Task.WhenAll(_confirmedOffsets.Select(CheckOffsetAsync));

    private static string GroupOf(long offset) => $"offset-{offset}";

    private Task RunClientAsync() => _client.RepeatThroughFaultsAsync(MaxPause, async () =>
    {
        var isConfirmed = false;
        while (!isConfirmed)
        {
            isConfirmed = await TryCommitNewOffsetAsync();
        }
    });

    private async Task<bool> TryCommitNewOffsetAsync()
    {
        _lastOffset++;
        var offset = _lastOffset;
        var coordinator = _client.RouteToGroupCoordinator(GroupOf(offset));
        var request = GroupOffsets.CreateCommit(GroupOf(offset), partition, offset);
        var response = await coordinator.TrySendAsync(request, GroupOffsets.ErrorOf);
        coordinator.Disconnect();
        if (response is null && !await IsShownByAnyBrokerAsync(offset))
        {
            return false;
        }

        _confirmedOffsets.Add(offset);
        return true;
    }

    /// <summary>A replaced coordinator may still respond, but must show nothing that its successor lacks.</summary>
    private async Task<bool> IsShownByAnyBrokerAsync(long offset)
    {
        var fetches = cluster.Nodes.Select(
            node => GroupOffsets.TryFetchStableOffsetAsync(_client.RouteToBroker(node.Id), GroupOf(offset), partition));
        var shown = await Task.WhenAll(fetches);
        return shown.Contains(offset);
    }

    private async Task CheckOffsetAsync(long offset)
    {
        var stored = await GroupOffsets.FetchStableOffsetAsync(_client, GroupOf(offset), partition);
        if (stored != offset)
        {
            throw new ViolationException($"The offset {offset} was confirmed, and its group has {stored}.");
        }
    }
}
