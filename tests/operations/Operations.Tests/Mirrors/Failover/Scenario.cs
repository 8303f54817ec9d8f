using System.Diagnostics;
using Milena.Client;
using Milena.Host.Modules;
using Milena.Operations.Mirrors;
using Milena.Operations.Tests.Mirrors.Failover.Applications;
using Milena.Operations.Tests.Mirrors.Failover.Producers;
using Milena.Operations.Tests.Mirrors.Failover.Sites;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors.Failover;

/// <summary>
/// Carries out one plan on real clusters, and checks the invariants after each switch and at the end.
/// </summary>
internal sealed class Scenario : IAsyncDisposable
{
    private readonly Plan _plan;
    private readonly Deployment _deployment;
    private readonly Writers _writers;
    private readonly TopicSteps _topics;
    private readonly List<Application> _applications;
    private readonly List<Site> _sites = [];
    private MirrorOperator? _mirror;

    /// <param name="kafkaPort">
    /// The port of the Kafka broker to use as the initial source, or null to start Milena.
    /// </param>
    private Scenario(Plan plan, int? kafkaPort)
    {
        _plan = plan;
        var run = $"r{Guid.NewGuid():N}"[..8];
        _sites.Add(kafkaPort is { } port ? new KafkaSite(port, run, Services) : new MilenaSite(Services));
        _deployment = new Deployment(_sites[0], run);
        _writers = new Writers(_deployment);
        _topics = new TopicSteps(_deployment, _writers);
        _applications = [.. plan.Applications.Select(name => Application.Create(name, _deployment))];
    }

    private IEnumerable<ServicePort> Services =>
        _plan.Applications.Select(Names.ServiceOf).OfType<ServicePort>().Distinct();

    private IEnumerable<string> Inputs => _applications.Select(application => application.Input).Distinct();

    private History History => _deployment.History;

    private MirrorOperator Mirror => _mirror!;

    /// <returns>The violated invariants, and the error that has ended the run; empty if all is well.</returns>
    public static async Task<List<string>> RunAsync(Plan plan, int? kafkaPort)
    {
        await using var scenario = new Scenario(plan, kafkaPort);
        var currentStep = "the start";
        try
        {
            await scenario.StartAsync();
            foreach (var (index, step) in plan.Steps.Index())
            {
                currentStep = $"step {index + 1}, {step}";
                await scenario.RunStepAsync(step);
            }

            currentStep = "the last run of all applications";
            await scenario.CheckAsync();
            return [.. scenario.History.Violations.Distinct()];
        }
        catch (Exception e)
        {
            return
            [
                .. scenario.History.Violations.Distinct(),
                $"Failed at {currentStep}: {e}",
                .. await scenario.DescribeMirrorAsync(),
            ];
        }
    }

    public async ValueTask DisposeAsync()
    {
        _mirror?.Dispose();
        await _writers.DisposeAsync();
        foreach (var resource in _applications.Concat<IAsyncDisposable>(_sites))
        {
            await resource.DisposeAsync();
        }
    }

    private async Task StartAsync()
    {
        await _deployment.Source.StartAsync();
        foreach (var topic in _plan.Applications.SelectMany(name => new[] { Names.InputOf(name), Names.OutputOf(name) })
            .OfType<string>()
            .Distinct())
        {
            await _topics.CreateAsync(topic);
        }

        await ForEachApplicationAsync(application => application.CreateAsync());
        await StartMirrorAsync();
    }

    private Task RunStepAsync(Step step) => step.Kind switch
    {
        StepKind.Write => _writers.WriteAsync(step.Subject, _deployment.NameOf(step.Arguments[1]), step.Count),
        StepKind.Commit or StepKind.Abort =>
            _writers.EndTransactionAsync(step.Subject, commit: step.Kind == StepKind.Commit),
        StepKind.Renew => _writers.RenewAsync(step.Subject),
        StepKind.Run => RunAsync(Find(step.Subject)),
        StepKind.Move => MoveAsync((GroupApplication)Find(step.Subject)),
        StepKind.Join => ((ShareGroup)Find(Names.Share)).JoinAsync(),
        StepKind.Lag => Mirror.LagAsync(_deployment.NameOf(step.Subject), step.Count),
        StepKind.Heal => Task.Run(Mirror.Link.Heal),
        StepKind.Sync => SyncAsync(),
        StepKind.AddPartition => AddPartitionAsync(_deployment.NameOf(step.Subject)),
        StepKind.Compact => _topics.CompactAsync(),
        StepKind.Purge => PurgeAsync(),
        StepKind.Kill or StepKind.Restart => RestartAsync(step),
        StepKind.LoseSource => Mirror.LoseSourceAsync(),
        StepKind.Switch => SwitchAsync(),
        StepKind.Force => Mirror.IsReturning ? CancelFailbackAsync() : ForceCutoverAsync(),
        StepKind.Back => Mirror.StartFailbackAsync(),
        StepKind.Finish => FinishFailbackAsync(),
        StepKind.Stop => Mirror.StopAsync(),
        StepKind.Mirror => MirrorAgainAsync(),
        _ => throw new UnreachableException(),
    };

    private async Task StartMirrorAsync()
    {
        _deployment.Target = new MilenaSite(Services);
        _sites.Add(_deployment.Target);
        await _deployment.Target.StartAsync();
        _mirror = new MirrorOperator(_deployment);
        var joinsWithoutSource = _plan.Steps.Zip(_plan.Steps.Skip(1))
            .Any(pair => pair is { First.Kind: StepKind.LoseSource, Second.Kind: StepKind.Join or StepKind.Move });
        await Mirror.StartAsync(groupsWait: joinsWithoutSource ? TimeSpan.FromMilliseconds(1) : Wait.Timeout);
        await SyncAsync();
    }

    private async Task MirrorAgainAsync()
    {
        await _writers.CommitAllAsync();
        await ForEachApplicationAsync(
            application => application.Service is null ? Task.CompletedTask : RunAsync(application));
        Mirror.Dispose();
        _deployment.Source = _deployment.Active;
        await StartMirrorAsync();
    }

    private async Task RunAsync(Application application)
    {
        if (application.Service is not null)
        {
            await _writers.TopUpAsync(application.Input);
        }

        await application.RunAsync();
    }

    private static Task MoveAsync(GroupApplication group)
    {
        group.MoveToTarget();
        return group.RunAsync();
    }

    private async Task SyncAsync()
    {
        var isFollowing = _deployment.Active == _deployment.Source;
        if (isFollowing)
        {
            await ForEachApplicationAsync(application => application.DrainAsync());
        }

        // The mirror holds a group's offsets back while a transaction that may contain the group's output is open.
        var copiesAll = isFollowing && !Mirror.Link.IsLagging && !History.HasOpenTransaction;
        if (copiesAll)
        {
            await ForEachApplicationAsync(application => application.MarkCopiedAsync());
        }

        await Mirror.SyncAsync();
        if (copiesAll)
        {
            await CheckLogsAsync(_deployment.Target!);
        }
    }

    private async Task AddPartitionAsync(string topic)
    {
        await _topics.AddPartitionAsync(topic);
        await ForEachApplicationAsync(
            application => application.Input == topic ? application.NoticePartitionsAsync() : Task.CompletedTask);
    }

    private async Task PurgeAsync()
    {
        await Find(Names.RepartitionGroup).RunAsync();
        await _topics.PurgeAsync();
    }

    private async Task RestartAsync(Step step)
    {
        var site = step.Subject == "source" ? (MilenaSite)_deployment.Source : _deployment.Target!;

        // Drain the source connector first, because a restart would repeat everything since its last stored offsets.
        if (site == _deployment.Active && _applications.OfType<FileSource>().SingleOrDefault() is { } connector)
        {
            await connector.DrainAsync();
        }

        await (step.Kind == StepKind.Kill ? site.KillAsync() : site.StopAsync());
        await site.StartAsync();
    }

    private async Task SwitchAsync()
    {
        Mirror.Link.Heal();
        await _writers.CommitAllAsync();
        await ForEachApplicationAsync(application => application.StopAtSourceAsync());
        await Mirror.SwitchAsync(now: false);
        await CheckLogsAsync(_deployment.Active);
        await ForEachApplicationAsync(application => application.StartAtTargetAsync(isForced: false));
    }

    private async Task ForceCutoverAsync()
    {
        if (!Mirror.IsSourceLost)
        {
            await ForEachApplicationAsync(application => application.StopAtSourceAsync());
        }

        var topics = await Mirror.DescribeTopicsAsync();
        var gaps = await _deployment.Target!.Admin.FindMirrorGapsAsync(topics);
        await Mirror.SwitchAsync(now: true);
        foreach (var topic in Inputs)
        {
            var survivingIds = (await _deployment.Active.ReadCommittedAsync(topic))
                .Select(record => record.Id)
                .ToHashSet();
            History.LossIsReported(
                History.GetRecordsToKeep(topic).Where(record => !survivingIds.Contains(record.Id)), topics, gaps);
            foreach (var record in History.Records.Where(
                record => record.Partition.Topic == topic && !survivingIds.Contains(record.Id)))
            {
                record.IsLost = true;
            }
        }

        await CheckLogsAsync(_deployment.Active);
        await ForEachApplicationAsync(application => application.StartAtTargetAsync(isForced: true));
    }

    /// <summary>
    /// Cancels a running failback with a forced cutover, which loses nothing and moves no application.
    /// </summary>
    private async Task CancelFailbackAsync()
    {
        await _writers.CommitAllAsync();
        await Mirror.SwitchAsync(now: true);
        await Mirror.SyncAsync();
        await CheckLogsAsync(_deployment.Active);
    }

    private async Task FinishFailbackAsync()
    {
        await _writers.CommitAllAsync();
        await Mirror.FinishFailbackAsync();
        await CheckLogsAsync(_deployment.Active);
    }

    private async Task CheckAsync()
    {
        await _writers.CommitAllAsync();
        foreach (var topic in Inputs)
        {
            await _writers.TopUpAsync(topic);
        }

        if (_deployment.Active == _deployment.Source || Mirror.IsReturning)
        {
            Mirror.Link.Heal();
            await SyncAsync();
        }

        await Task.WhenAll(_applications.Select(application => application.RunAsync()));
        await CheckLogsAsync(_deployment.Active);
        await ForEachApplicationAsync(application => application.CheckAsync());
        History.IdsAreGivenOnce("producer", _writers.ProducerIds);
    }

    private async Task CheckLogsAsync(Site site)
    {
        foreach (var topic in Inputs)
        {
            var log = await site.ReadCommittedAsync(topic);
            History.AcknowledgedRecordsSurvive(topic, log);
            History.OnlyAcknowledgedRecordsAreVisible(log);
        }
    }

    private async Task<IEnumerable<string>> DescribeMirrorAsync() =>
        _deployment.Target is { IsRunning: true } target
            ? (await target.Admin.MirrorStatusAsync()).Select(MirrorEvents.Describe)
            : [];

    private Application Find(string name) => _applications.Single(application => application.Name == name);

    private async Task ForEachApplicationAsync(Func<Application, Task> action)
    {
        foreach (var application in _applications)
        {
            await action(application);
        }
    }
}
