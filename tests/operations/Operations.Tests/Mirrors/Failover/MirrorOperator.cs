using Milena.Client;
using Milena.Connect.Modules;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Operations.Tests.Mirrors.Failover.Sites;
using Milena.Sql.Modules;
using Milena.Support;
using Milena.Wire;

namespace Milena.Operations.Tests.Mirrors.Failover;

/// <summary>Sends admin commands to one mirror and waits for it to copy. It does not handle applications.</summary>
internal sealed class MirrorOperator(Deployment deployment) : IDisposable
{
    private const string Name = Deployment.Mirror;

    public SourceLink Link { get; } = new(deployment.Source.Port);

    public bool IsSourceLost { get; private set; }

    public bool IsReturning { get; private set; }

    private AdminClient Admin => deployment.Target!.Admin;

    /// <param name="groupsWait">How long consumers at the target wait for a source that does not respond.</param>
    public Task StartAsync(TimeSpan groupsWait)
    {
        var source = deployment.Source;
        var settings = new Dictionary<string, string>
        {
            ["bootstrap.servers"] = Link.Address,
            ["topics"] = deployment.NameOf(".*"),
            ["groups"] = source.Groups,
            ["switch.quiet.ms"] = "1",
            ["groups.wait.ms"] = $"{groupsWait.TotalMilliseconds}",
        };
        foreach (var service in source.Services)
        {
            if (service == SqlModule.Port)
            {
                settings["sql.service.id"] = source.SqlServiceId;
            }
            else
            {
                settings[service == ConnectModule.Port ? "connect.url" : "schemas.url"] = $"{source.UrlOf(service)}";
            }
        }

        return Admin.StartMirrorAsync(Name, settings);
    }

    /// <summary>Lets the mirror copy only this many offsets beyond the current end of each partition.</summary>
    public async Task LagAsync(string topic, int offsets)
    {
        var ends = await deployment.Source.GetEndOffsetsAsync(topic);
        var described = await deployment.Source.Admin.DescribeTopicAsync(topic);
        Link.Limit(described.Id, ends.ToDictionary(end => end.Key.Partition, end => end.Value + offsets));
    }

    public async Task LoseSourceAsync()
    {
        IsSourceLost = true;
        Link.Dispose();
        await deployment.Source.KillAsync();
    }

    /// <summary>
    /// Waits until all reachable records are copied. Then runs the mirror's periodic synchronization twice, because it
    /// may hold group offsets back for one round until their records have arrived.
    /// </summary>
    public async Task SyncAsync()
    {
        if (IsSourceLost)
        {
            return;
        }

        var source = deployment.Source;
        var target = deployment.Target!;
        await target.RunRoundAsync(Name);
        foreach (var topic in (await deployment.ListTopicsAsync(source)).Where(topic => !Link.IsLimited(topic.Id)))
        {
            if (deployment.Active == source)
            {
                await WhenCopiedAsync(topic.Name, await source.GetEndOffsetsAsync(topic.Name), target);
            }
            else if (IsReturning)
            {
                await WhenCopiedAsync(topic.Name, await GetFailbackEndOffsetsAsync(topic.Name), source);
            }
        }

        await target.RunRoundAsync(Name);
        await target.RunRoundAsync(Name);
    }

    public async Task SwitchAsync(bool now)
    {
        await Admin.SwitchMirrorAsync(Name, await ListTopicNamesAsync(), now, Wait.Timeout, Wait.Token());
        deployment.Active = deployment.Target!;
        IsReturning = false;
        Link.Heal();
    }

    public async Task StartFailbackAsync()
    {
        await Admin.ReturnMirrorTopicsAsync(Name, await ListTopicNamesAsync(), finish: false);
        IsReturning = true;
    }

    public async Task FinishFailbackAsync()
    {
        await Admin.HandBackMirrorTopicsAsync(Name, await ListTopicNamesAsync(), Wait.Timeout);
        deployment.Active = deployment.Source;
        IsReturning = false;
    }

    public Task StopAsync() => Admin.StopMirrorAsync(Name);

    public async Task<IReadOnlyList<MirrorTopic>> DescribeTopicsAsync() =>
        (await Admin.DescribeMirrorsAsync(Name))[0].Topics;

    public void Dispose() => Link.Dispose();

    private async Task<List<string>> ListTopicNamesAsync() =>
        [.. (await DescribeTopicsAsync()).Select(topic => topic.Name)];

    /// <summary>
    /// Returns how far failback can replay now: up to the first open transaction. Trailing offsets that compaction has
    /// emptied are replayed only with the next batch.
    /// </summary>
    private async Task<Dictionary<TopicPartition, long>> GetFailbackEndOffsetsAsync(string topic)
    {
        var isCompacted = topic == deployment.NameOf(Names.Stock);
        if (!isCompacted)
        {
            return await deployment.Target!.GetEndOffsetsAsync(topic, isStable: true);
        }

        var stableRecords = await deployment.Target!.ReadStableAsync(topic);
        return stableRecords.GroupBy(record => record.Partition)
            .ToDictionary(records => records.Key, records => records.Last().Offset + 1);
    }

    private Task WhenCopiedAsync(string topic, Dictionary<TopicPartition, long> ends, Site copy) => Wait.UntilAsync(
        async () =>
        {
            var reached = await copy.GetEndOffsetsAsync(topic);
            if (ends.All(end => reached.GetValueOrDefault(end.Key, -1) >= end.Value))
            {
                return true;
            }

            // Fail early if a partition has stopped permanently. Its error then suggests "milena mirror resume".
            var errors = (await DescribeTopicsAsync()).Where(described => described.State == MirrorState.Following)
                .SelectMany(described => described.Partitions).Select(partition => partition.Error);
            if (errors.FirstOrDefault(
                error => error?.Contains("milena mirror resume", StringComparison.Ordinal) == true) is { } stopped)
            {
                throw new InvalidOperationException($"A partition has stopped: {stopped}");
            }

            return false;
        },
        () => string.Join(", ", ends),
        expected: "the copy reaches these ends");
}
