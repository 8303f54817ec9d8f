using Milena.Client;
using Milena.Platform;
using Milena.Wire;

namespace Milena.Operations.Mirrors;

/// <summary>
/// Does all the work of one mirror except fetching records: it runs the copiers, and carries out switches.
/// </summary>
/// <remarks>A supervisor holds no state that its successor needs, so it can be disposed at any time.</remarks>
public sealed class MirrorSupervisor : IAsyncDisposable
{
    private readonly CancellationTokenSource _stopping = new();
    private readonly MirrorLink _link;
    private readonly List<IMirrorCopier> _copiers;
    private readonly CopierRuns _runs;
    private readonly List<Task> _loops;
    private readonly Dictionary<Guid, Task> _switches = [];

    /// <summary>Creates the supervisor and starts its background loops.</summary>
    /// <param name="more">Copiers to run in addition to <see cref="MirrorCopiers"/>.</param>
    public MirrorSupervisor(MirrorLink link, IEnumerable<IMirrorCopier> more)
    {
        _link = link;
        var added = more.ToList();
        var prerequisites = added.Where(copier => copier.IsWanted(link.Settings)).OfType<Back.IFailbackPrerequisite>();
        _copiers = [.. MirrorCopiers.Create([.. prerequisites]), .. added];
        var wanted = _copiers.Where(copier => copier.IsWanted(link.Settings));
        _runs = new CopierRuns([.. wanted.Select(copier => new CopierRun(copier, link))]);
        _loops =
        [
            .. _runs.All.Select(run => StartSupervised(() => RunCopierAsync(run))),
            StartSupervised(WatchSwitchesAsync),
            StartSupervised(() => new Failover.FailoverRun(link, _runs).RunAsync(_stopping.Token)),
        ];
    }

    public IEnumerable<MirrorRound> Rounds => _runs.All.Select(run => run.Round);

    /// <inheritdoc cref="CopierRun.WhenRoundCompletesAsync"/>
    /// <param name="kind">The <see cref="IMirrorCopier.Kind"/>; null for all copiers.</param>
    /// <remarks>The task stays incomplete if the supervisor is disposed first.</remarks>
    internal Task WhenRoundCompletesAsync(string? kind, bool skipPause) =>
        Task.WhenAll(
            _runs.All.Where(run => kind is null || run.Copier.Kind == kind)
                .Select(run => run.WhenRoundCompletesAsync(skipPause)));

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await Task.WhenAll(_loops);
        await Task.WhenAll(_switches.Values);
        foreach (var copier in _copiers)
        {
            if (copier is IAsyncDisposable disposable)
            {
                await disposable.DisposeAsync();
            }
            else
            {
                (copier as IDisposable)?.Dispose();
            }
        }

        _runs.Dispose();
        _stopping.Dispose();
    }

    private Task StartSupervised(Func<Task> loop) =>
        SupervisedLoop.Restarts(
            (error, pause) => MirrorLog.Interrupted(_link.Log, _link.Name, pause, _link.Settings.Hide(error.Message)))
            .Start(loop, _stopping.Token);

    /// <summary>In a new mirror the topics go first, or the other copiers would report them as missing.</summary>
    private async Task RunCopierAsync(CopierRun run)
    {
        var topicRun = _runs.All.Single(other => other.Copier is TopicCopier);
        if (run != topicRun && _link.FindContext() is { Topics.Count: 0 })
        {
            await topicRun.FirstAttempt.WaitAsync(_stopping.Token);
        }

        await run.RunAsync(_stopping.Token);
    }

    /// <summary>Starts a separate task for each cutover, so that a slow cutover does not delay the others.</summary>
    private async Task WatchSwitchesAsync()
    {
        while (true)
        {
            var changed = _link.Host.Changed;
            foreach (var ended in _switches.Where(pair => pair.Value.IsCompleted).ToList())
            {
                _switches.Remove(ended.Key);
            }

            var switchingTopics = (_link.FindContext()?.Topics ?? [])
                .Where(topic => topic.State is MirrorState.CatchingUp or MirrorState.Sealing);
            foreach (var id in switchingTopics.Select(topic => topic.Progress.CutoverId)
                .Except(_switches.Keys)
                .ToList())
            {
                var run = new SwitchRun(id, _link, _runs);
                _switches[id] = StartSupervised(() => run.RunAsync(_stopping.Token));
            }

            await changed.WaitAsync(_stopping.Token);
        }
    }
}
