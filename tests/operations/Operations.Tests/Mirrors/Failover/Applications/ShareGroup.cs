using Milena.Client;
using Milena.Model;
using Milena.Operations.Tests.Mirrors.Failover.Sites;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors.Failover.Applications;

/// <summary>One worker of a share group, which accepts every record. Its results are outside the clusters.</summary>
internal sealed class ShareGroup(string name, Deployment deployment) : GroupApplication(name, deployment)
{
    private readonly Recorded<int> _results = [];

    /// <summary>
    /// Records that may be redelivered: their acknowledgement failed, or they came from Kafka, whose stored start
    /// offset lags behind the acknowledgements.
    /// </summary>
    private readonly HashSet<int> _redeliverableIds = [];
    private (CancellationTokenSource Leaving, Task Work)? _member;

    public override Task CreateAsync() => Site.Admin.AlterConfigsAsync(
        ConfigResource.Group(Id),
        [
            ConfigChange.Set("share.auto.offset.reset", "earliest"),
            ConfigChange.Set("share.isolation.level", "read_committed"),
        ]);

    public override async Task RunAsync()
    {
        var found = await Site.Admin.ListShareOffsetsAsync([Id]);
        var starts = found.Values.GetValueOrDefault(Id) ?? new Dictionary<TopicPartition, CommittedOffset>();
        if (Site == Deployment.Active)
        {
            History.PositionsLieWithinTheLog(Name, starts, await Site.GetEndOffsetsAsync(Input));
        }

        var unread = (await Site.ReadLastAsync(Input))
            .Where(last => last.Offset >= starts.GetValueOrDefault(last.Partition).Offset)
            .Select(last => last.Id).Except(_results).ToList();
        if (unread.Count > 0)
        {
            var work = StartMember(spansCutover: false);
            await await Task.WhenAny(work, _results.WhenAsync(ids => !unread.Except(ids).Any()));
            await LeaveAsync();
        }
    }

    /// <summary>Starts a worker at the target, which stays until the switch has ended.</summary>
    public Task JoinAsync()
    {
        MoveToTarget();
        StartMember(spansCutover: true);
        return Wait.UntilAsync(
            async () => (await Site.Admin.ListGroupsAsync()).Any(group => (group.Id, group.State) == (Id, "Stable")));
    }

    public override async Task StartAtTargetAsync(bool isForced)
    {
        await LeaveAsync();
        await base.StartAtTargetAsync(isForced);
    }

    public override async ValueTask DisposeAsync() => await LeaveAsync();

    protected override Task<List<int>> ReadResultsAsync() => Task.FromResult(_results.ToList());

    protected override bool MayRepeat(int id) => _redeliverableIds.Contains(id) || base.MayRepeat(id);

    private Task StartMember(bool spansCutover)
    {
        var leaving = new CancellationTokenSource();
        _member = (leaving, WorkAsync(Site, spansCutover, leaving.Token));
        return _member.Value.Work;
    }

    private async Task LeaveAsync()
    {
        if (_member is not null)
        {
            var (leaving, work) = _member.Value;
            _member = null;
            await leaving.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => work.InTime($"{Name} leaves"));
            leaving.Dispose();
        }
    }

    private async Task WorkAsync(Site site, bool spansCutover, CancellationToken leaving)
    {
        await using var client = site.Connect();
        await using var consumer = client.CreateShareConsumer<string, byte[]>(
            [Input], Id, new() { MaxWait = TimeSpan.FromMilliseconds(100) });
        while (true)
        {
            var ids = (await consumer.NextBatchAsync(leaving)).Select(record => IdOf(record.Value)).ToList();
            try
            {
                await consumer.CommitAsync(CancellationToken.None);
            }
            catch (CommitFailedException) when (spansCutover)
            {
                // A cutover begins a new leader epoch, which releases all acquired records.
                _redeliverableIds.UnionWith(ids);
            }

            if (site is not MilenaSite)
            {
                _redeliverableIds.UnionWith(ids);
            }

            ids.ForEach(_results.Add);
        }
    }
}
