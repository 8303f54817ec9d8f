using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;
using Milena.Platform;

namespace Milena.Connect.Runtime;

/// <summary>
/// Follows the cluster's list of packages, makes this node's folder match it, and reports the result. Thread-safe.
/// </summary>
/// <param name="plugins">Returns the worker's catalog. It is not called while the package list is empty.</param>
internal sealed partial class SharedPackages(
    MilenaClient client, HubOptions options, Func<PluginCatalog> plugins, ILogger logger) : IAsyncDisposable
{
    private const int MaxProblemLength = 1000;

    private static readonly Backoff RetryBackoff = new(TimeSpan.FromSeconds(5), TimeSpan.FromMinutes(10));

    /// <summary>How often an idle node checks whether the list topic has been deleted.</summary>
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMinutes(1);

    /// <summary>How often a node looks for the list topic while there is none.</summary>
    private static readonly TimeSpan TopicPollInterval = TimeSpan.FromMilliseconds(500);

    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Channel<bool> _logAdvanced = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });
    private Task _running = Task.CompletedTask;
    private volatile PackageLog? _log;
    private volatile IReadOnlyList<SharedPackage>? _localPackages;
    private volatile string? _failure;

    /// <summary>Raised when this node has installed a new package.</summary>
    public event Action? Added;

    public HubOptions Options => options;

    public PackageFiles Files { get; } = new(client);

    public PackageFolder Folder => field ??= new(options, Files);

    /// <summary>Completes after this node's first attempt to install all packages.</summary>
    public Task Ready => _ready.Task;

    /// <summary>Null while the topic is not read.</summary>
    public PackageLog? Log => _log;

    public CancellationToken Stopping => _stopping.Token;

    /// <summary>The effective package list: the topic's list if there is one, otherwise the local copy.</summary>
    public PackageList List => GetEffectiveList(_log);

    /// <summary>Why this node's packages may differ from other nodes'; null if no problem is known.</summary>
    public string? Problem
    {
        get
        {
            if (_failure is { } failure)
            {
                return $"Node {options.Node} cannot follow the plug-ins of the cluster: {failure}";
            }

            if (_log is { HasForeignList: true })
            {
                return $"Node {options.Node} ignores a list of plug-ins in the topic {HubOptions.ListTopic} that is not signed with its key. "
                    + "Either the nodes have different keys, or a client has written there. "
                    + "A restored or mirrored list also needs milena.connect.hub.accept.copies=true.";
            }

            return null;
        }
    }

    public PackageList GetEffectiveList(PackageLog? log) =>
        log?.List ?? PackageList.None with { Packages = _localPackages ?? [] };

    public void Start() =>
        _running = SupervisedLoop.Restarts(OnFailure)
            .WithBackoff(TimeSpan.FromMilliseconds(250), TimeSpan.FromSeconds(30))
            .Start(FollowListAsync, Stopping);

    /// <summary>Only a change creates the list topic, so that a restore or a mirror finds its name free.</summary>
    public async Task CreateTopicIfMissingAsync(CancellationToken cancellation)
    {
        if (await StateTopics.FindAsync(client.Admin, HubOptions.ListTopic, cancellation) is null)
        {
            await PackageLog.CreateTopicAsync(client, cancellation);

            // A change waits for the nodes that have reported, so give them time to find the topic.
            await Task.Delay(3 * TopicPollInterval, cancellation);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _running;
    }

    private async Task FollowListAsync()
    {
        _localPackages ??= Folder.Open();
        await WaitForTopicAsync();
        await using var log =
            await PackageLog.OpenAsync(client, options, () => _logAdvanced.Writer.TryWrite(true), Stopping);
        try
        {
            // Catch up before applying anything, because older lists contain packages that have since been removed.
            await log.CatchUpAsync(pastOpenTransactions: false, Stopping);
            _log = log;
            PackageList? appliedList = null;
            var attempts = 0L;
            var triedAt = 0L;
            var isInSync = true;
            var hadForeignList = false;
            while (true)
            {
                var list = GetEffectiveList(log);
                var isNew = list.Offset != appliedList?.Offset;
                var isRetryDue = !isInSync
                    && TimeProvider.System.GetElapsedTime(triedAt) >= RetryBackoff.GetDelay(attempts);
                if (isNew || isRetryDue)
                {
                    attempts = isNew ? 1 : attempts + 1;
                    isInSync = await ApplyListAsync(log, list);
                    appliedList = list;
                    triedAt = TimeProvider.System.GetTimestamp();
                    _failure = null;
                    _ready.TrySetResult();
                }

                await log.SignAgainAsync(list.Packages, Stopping);
                if (log.HasForeignList && !hadForeignList)
                {
                    Ignored(logger, Problem);
                }

                hadForeignList = log.HasForeignList;
                await WaitForRecordsAsync(log, isInSync ? CheckInterval : RetryBackoff.First);
            }
        }
        finally
        {
            _log = null;
        }
    }

    /// <summary>An unfinished restore may end at an old list, with packages that were removed since.</summary>
    private async Task WaitForTopicAsync()
    {
        while (true)
        {
            if (await StateTopics.FindAsync(client.Admin, HubOptions.ListTopic, Stopping) is null)
            {
                _failure = null;
                _ready.TrySetResult();
            }
            else
            {
                var standby = await client.Admin.DescribeStandbyAsync([HubOptions.ListTopic], brokerId: null, Stopping);
                if (!standby.TryGetValue(HubOptions.ListTopic, out var site) || site.Role != SiteRole.Restoring)
                {
                    return;
                }

                _failure = site.Explain(HubOptions.ListTopic);
            }

            await Task.Delay(TopicPollInterval, Stopping);
        }
    }

    private async Task WaitForRecordsAsync(PackageLog log, TimeSpan timeout)
    {
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(Stopping);
        waiting.CancelAfter(timeout);
        await Task.WhenAny(_logAdvanced.Reader.WaitToReadAsync(waiting.Token).AsTask(), log.Ended);
        await waiting.CancelAsync();
        Stopping.ThrowIfCancellationRequested();
        if (log.Ended.IsCompleted)
        {
            throw await log.Ended;
        }

        if (!_logAdvanced.Reader.TryRead(out _))
        {
            await log.CatchUpAsync(pastOpenTransactions: false, Stopping);
        }
    }

    /// <returns>Whether this node has the files of all packages, and of no others.</returns>
    private async Task<bool> ApplyListAsync(PackageLog log, PackageList list)
    {
        _localPackages = list.Packages;
        var removalErrors = await Folder.KeepOnlyAsync(list.Packages);
        removalErrors.ForEach(reason => NotRemoved(logger, reason));
        var problems = new Dictionary<string, string?>();
        var isInSync = removalErrors.Count == 0;
        foreach (var package in list.Packages)
        {
            var path = Folder.PathOf(package);
            var isNew = !Directory.Exists(path);
            string? problem = null;
            if (isNew)
            {
                problem = await Folder.TryAddAsync(package, Stopping);
                isInSync &= problem is null;
            }

            problem ??= FindLoadProblem(path);
            problems[package.FolderName] = problem?[..Math.Min(problem.Length, MaxProblemLength)];
            if (problem is not null)
            {
                NotUsable(logger, package.Id, package.Version, problem);
            }
            else if (isNew)
            {
                Added?.Invoke();
            }
        }

        var isReported = log.Reports.TryGetValue(options.Node, out var lastReport)
            && lastReport.List == list.Offset
            && lastReport.Problems.ToHashSet().SetEquals(problems);
        if (!isReported)
        {
            await log.ReportAsync(new NodeReport(options.Node, list.Offset, problems), Stopping);
        }

        return isInSync;
    }

    private string? FindLoadProblem(string path)
    {
        var pluginFolder = plugins().Folders.FirstOrDefault(folder => folder.Path == path);
        return pluginFolder switch
        {
            { Problem: { } problem } => problem,
            { Plugins.Count: > 0 } => null,
            _ => "It has no plug-in with a public constructor without arguments.",
        };
    }

    private void OnFailure(Exception error, TimeSpan pause)
    {
        if (_failure != error.Message)
        {
            var isExpected = error is ClientException or IOException or InvalidDataException;
            NotFollowed(logger, isExpected ? null : error, error.Message);
        }

        _failure = error.Message;
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "This node cannot follow the plug-ins of the cluster, and tries again: {Reason}")]
    private static partial void NotFollowed(ILogger log, Exception? unexpected, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "The package {Id} {Version} cannot be used on this node: {Reason}")]
    private static partial void NotUsable(ILogger log, string id, string version, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "A removed package stays on this node for now: {Reason}")]
    private static partial void NotRemoved(ILogger log, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Problem}")]
    private static partial void Ignored(ILogger log, string? problem);
}
