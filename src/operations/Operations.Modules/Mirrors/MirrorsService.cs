using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Broker.Groups;
using Milena.Broker.Mirrors;
using Milena.Client;
using Milena.Host;
using Milena.Host.Modules;
using Milena.Host.Services;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Operations.Mirrors.Groups;
using Milena.Platform;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Operations.Modules.Mirrors;

/// <summary>
/// Runs a supervisor for each mirror while this node leads the metadata quorum. Nothing runs until the cluster has a
/// mirror.
/// </summary>
internal sealed class MirrorsService(NodeContext node, LocalBroker broker)
    : INodeService, IMirrorSupervisors, ISourceOffsets
{
    /// <summary>Limits the response size when many of the source's resources are reported as not copied.</summary>
    private const int MaxNotes = 1000;

    private const int MaxTextLength = 2000;
    private const string LogCategory = "Milena.Mirrors";

    /// <summary>How soon a change of the quorum's leader, or of an owner's permissions, is noticed.</summary>
    private static readonly TimeSpan LeadershipPollInterval = TimeSpan.FromMilliseconds(500);

    private readonly CancellationTokenSource _stopping = new();
    private readonly MirrorHost _host = new(broker.Metadata, broker.Controller);
    private readonly OffsetRefresh _offsets = new(node.Time, node.Logs.CreateLogger(LogCategory));
    private readonly ILogger _logger = node.Logs.CreateLogger(LogCategory);
    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<string, MirrorLink> _links = new();
    private readonly ConcurrentDictionary<string, MirrorSupervisor> _supervisors = new();
    private readonly ChangeSignal _supervisorsChanged = new();
    private MirrorsImage _lastImage = MirrorsImage.Empty;
    private Task? _running;

    public string Name => "mirrors";

    /// <summary>Returns a mirror's current state and clients. Works on any node, not only the quorum leader.</summary>
    /// <returns>Null if there is no such mirror, and for a moment after its settings have changed.</returns>
    public MirrorContext? FindContext(string mirror) => _links.GetValueOrDefault(mirror)?.FindContext();

    /// <summary>
    /// Waits for a copy pass (round) that starts on this node after this call and uses the current settings. Completes
    /// when that round succeeds or finds the mirror paused.
    /// </summary>
    /// <param name="kind">The <see cref="IMirrorCopier.Kind"/>; null for a round of each copier.</param>
    /// <param name="skipPause">Ends the pause before that round.</param>
    public async Task WhenRoundCompletesAsync(string mirror, string? kind, bool skipPause)
    {
        while (true)
        {
            var changed = _supervisorsChanged.Next();
            var round = _supervisors.GetValueOrDefault(mirror)?.WhenRoundCompletesAsync(kind, skipPause) ?? changed;
            if (await Task.WhenAny(round, changed) != changed)
            {
                return;
            }
        }
    }

    public async Task<bool> TryRefreshAsync(
        string mirror, string group, bool isShare, IReadOnlyList<TopicPartition> partitions) =>
        FindContext(mirror) is { } context && await _offsets.TryAsync(context, group, isShare, partitions);

    public async Task<bool> TryRefreshAsync(
        string mirror, string group, bool isShare, IReadOnlyList<TopicPartition> partitions, UnstoredOffsets unstored)
    {
        if (FindContext(mirror) is not { } context)
        {
            return false;
        }

        return await _offsets.TryAsync(
            context,
            group,
            isShare,
            partitions,
            (partition, offset) => unstored.Add(group, partition, offset.Offset, offset.Metadata));
    }

    public async Task<MirrorSource> CheckAsync(MirrorSettings settings)
    {
        try
        {
            var (clusterId, topics) = await MirrorLink.CheckAsync(settings);

            // A running mirror must be able to get new credentials in spite of a conflict.
            var isRunning = broker.Metadata.Current.Mirrors.ByName.Values.Any(
                mirror => mirror.SourceClusterId == clusterId && mirror.Settings.SchemasUrl is not null);
            if (!isRunning)
            {
                await MirrorsModule.GetSourceRegistries(node).RequireFreeIdsAsync(settings, [.. topics]);
            }

            return new MirrorSource(clusterId, topics);
        }
        catch (MirrorRejectedException e)
        {
            return new MirrorSource("", [], Truncate(e.Message));
        }
    }

    public List<DescribeMirrorsResponse.Round> RoundsOf(string mirror)
    {
        if (!_supervisors.TryGetValue(mirror, out var supervisor))
        {
            return [];
        }

        // Unlike a pause, this wait is a failure, for which the status and the alerts look in the rounds.
        if (broker.Metadata.Current.Mirrors.ByName.GetValueOrDefault(mirror)?.OwnerProblem is { } problem)
        {
            return [ToResponseRound(new MirrorRound(RoundKinds.Topics, Age: null, problem, Notes: []))];
        }

        return [.. supervisor.Rounds.Select(ToResponseRound)];
    }

    public Task StartAsync(CancellationToken stopping)
    {
        broker.Metadata.Observe(_ => OnChange());
        OnChange();
        return Task.CompletedTask;
    }

    /// <summary>
    /// Stops the supervisors before the node's other services, whose shutdown would look like a failure of a mirror.
    /// </summary>
    public async Task DrainAsync()
    {
        await _stopping.CancelAsync();
        Task running;
        lock (_gate)
        {
            _running ??= Task.CompletedTask;
            running = _running;
        }

        await running;
        await StopSupervisorsAndLinksAsync(_ => true, allSupervisors: true);
    }

    public async Task StopAsync()
    {
        await DrainAsync();
        _stopping.Dispose();
    }

    private static DescribeMirrorsResponse.Round ToResponseRound(MirrorRound round)
    {
        var notes = round.Notes.OrderBy(note => !note.IsWarning).Take(MaxNotes);
        if (round.Notes.Count > MaxNotes)
        {
            notes = notes.Append(new MirrorNote("", $"{round.Notes.Count - MaxNotes} more notes are left out."));
        }

        return new DescribeMirrorsResponse.Round
        {
            Kind = round.Kind,
            AgeMs = (long?)round.Age?.TotalMilliseconds ?? -1,
            Error = round.Error is null ? null : Truncate(round.Error),
            Notes = [.. notes.Select(ToRemark)],
        };
    }

    private static DescribeMirrorsResponse.Remark ToRemark(MirrorNote note) =>
        new() { Subject = Truncate(note.Subject), Text = Truncate(note.Text), IsWarning = note.IsWarning };

    private static string Truncate(string text) => text.Length > MaxTextLength ? text[..MaxTextLength] : text;

    private void OnChange()
    {
        lock (_gate)
        {
            var mirrors = broker.Metadata.Current.Mirrors;
            if (!ReferenceEquals(mirrors, _lastImage))
            {
                _lastImage = mirrors;
                _running ??= SupervisedLoop.Restarts((error, pause) => ModuleLog.MirrorsFailed(_logger, pause, error))
                    .Start(ReconcileSupervisorsAsync, _stopping.Token);
                _host.TrackChange();
            }
        }
    }

    private async Task ReconcileSupervisorsAsync()
    {
        var owners = new MirrorOwners(broker.Authorizer, node.Configuration.DefaultOwner, _host);
        while (true)
        {
            var changed = _host.Changed;
            var isLeader = broker.ReportsForCluster;
            await StopSupervisorsAndLinksAsync(link => link.FindContext() is null, allSupervisors: !isLeader);
            if (isLeader)
            {
                await owners.UpdateProblemsAsync(broker.Metadata.Current.Mirrors, _stopping.Token);
            }

            foreach (var mirror in broker.Metadata.Current.Mirrors.ByName.Keys.Select(_host.Find)
                .OfType<StoredMirror>())
            {
                var link = _links.GetOrAdd(
                    mirror.Name,
                    _ => new MirrorLink(
                        mirror, _host, node.CreateClient(MirrorAuthorizer.ServiceName), node.Time, _logger));
                if (isLeader && !_supervisors.ContainsKey(mirror.Name))
                {
                    var copiers = MirrorsModule.CreateCopiers(node, owners.FindOwner(mirror.Owner));
                    _supervisors[mirror.Name] = new MirrorSupervisor(link, copiers);
                    _supervisorsChanged.Notify();
                }
            }

            var pause = _links.IsEmpty ? TimeSpan.FromMinutes(1) : LeadershipPollInterval;
            await Task.WhenAny(changed, Task.Delay(pause, node.Time, _stopping.Token));
            _stopping.Token.ThrowIfCancellationRequested();
        }
    }

    private async Task StopSupervisorsAndLinksAsync(Func<MirrorLink, bool> shouldCloseLink, bool allSupervisors)
    {
        foreach (var (name, link) in _links)
        {
            var closesLink = shouldCloseLink(link);
            if ((closesLink || allSupervisors) && _supervisors.TryRemove(name, out var supervisor))
            {
                await supervisor.DisposeAsync();
            }

            if (closesLink && _links.TryRemove(name, out _))
            {
                await link.DisposeAsync();
            }
        }
    }
}
