using Milena.Client;
using Milena.Model;

namespace Milena.Faults.Load;

/// <summary>
/// Groups that commit once, just before a fault. In an active group the next commit would hide the loss of an earlier
/// one.
/// </summary>
internal sealed class IdleGroups(LoadSettings settings)
{
    /// <summary>Enough to meet each partition of the offsets topic in a damage campaign.</summary>
    private const int GroupsPerFault = 6;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan RetryBackoff = TimeSpan.FromMilliseconds(200);

    private readonly TopicPartition _partition = new(settings.Topic, 0);
    private readonly Dictionary<string, long> _committed = [];
    private int _lastGroup;

    public async Task CommitAsync()
    {
        await using var client = MilenaClient.Connect(settings.Bootstrap);
        for (var i = 0; i < GroupsPerFault; i++)
        {
            var group = $"idle-{++_lastGroup}";
            var offsets = new Dictionary<TopicPartition, long> { [_partition] = _lastGroup };
            await RetryAsync(async () => (await client.Admin.AlterGroupOffsetsAsync(group, offsets)).ThrowIfFailed());
            _committed[group] = _lastGroup;
        }
    }

    /// <returns>A sentence for each group, of all faults so far, whose offset is no longer the committed one.</returns>
    public async Task<IReadOnlyList<string>> FindLostAsync()
    {
        if (_committed.Count == 0)
        {
            return [];
        }

        await using var client = MilenaClient.Connect(settings.Bootstrap);
        List<string> lost = [];
        foreach (var (group, offset) in _committed.ToList())
        {
            long? found = null;
            await RetryAsync(async () =>
            {
                var offsets = await client.Admin.ListGroupOffsetsAsync(group);
                found = offsets.TryGetValue(_partition, out var committed) ? committed.Offset : null;
            });
            if (found != offset)
            {
                lost.Add(
                    $"{group} committed offset {offset}, and gets {(found is null ? "nothing" : $"offset {found}")}");
                _committed.Remove(group);
            }
        }

        return lost;
    }

    private async Task RetryAsync(Func<Task> request)
    {
        var deadline = settings.Clock.Elapsed + Timeout;
        while (true)
        {
            try
            {
                await request();
                return;
            }
            catch (ClientException e) when (e.IsRetriable && settings.Clock.Elapsed < deadline)
            {
                await Task.Delay(RetryBackoff);
            }
        }
    }
}
