namespace Milena.Operations.Tests.Mirrors.Failover.Applications;

/// <summary>A query that passes every record on, at least once or exactly once.</summary>
internal sealed class StatelessQuery(string name, Deployment deployment) : RecordProcessor(name, deployment)
{
    private readonly Query _query = new(name, deployment);
    private bool _isPausedAtSource;

    private bool IsExactlyOnce => Name == Names.ExactFilter;

    public override Task CreateAsync() =>
        _query.CreateAsync("STREAM", "SELECT id FROM orders WHERE id > 0", IsExactlyOnce);

    public override Task RunAsync() => DrainAsync();

    public override async Task DrainAsync()
    {
        try
        {
            await WhenLastRecordsAreProcessedAsync();
        }
        catch (TimeoutException e)
        {
            throw new TimeoutException(
                $"{e.Message}\nResults: {string.Join(", ", await ReadResultsAsync())}\n{await _query.DescribeAsync()}",
                e);
        }
    }

    public override Task StopAtSourceAsync()
    {
        _isPausedAtSource = true;
        return _query.PauseAsync(Deployment.Source);
    }

    public override async Task StartAtTargetAsync(bool isForced)
    {
        await base.StartAtTargetAsync(isForced);
        await (_isPausedAtSource && !isForced ? _query.WhenResumedAsync() : _query.ResumeAsync());
        _isPausedAtSource = false;
    }

    public override async Task NoticePartitionsAsync()
    {
        await _query.PauseAsync(Deployment.Active);
        await _query.ResumeAsync();
    }

    protected override Task<List<int>> ReadResultsAsync() => ReadOutputAsync();

    protected override bool MayRepeat(int id) => !IsExactlyOnce || base.MayRepeat(id);
}
