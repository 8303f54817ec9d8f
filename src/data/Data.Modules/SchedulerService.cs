using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Host.Modules;
using Milena.Host.Services;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Platform;
using Milena.Scheduler;
using Milena.Security;

namespace Milena.Data.Modules;

/// <summary>
/// Runs a scheduler for each schedule partition that this broker leads. Nothing runs until the cluster has a schedule
/// topic.
/// </summary>
public sealed partial class SchedulerService : INodeService
{
    private readonly NodeContext _node;
    private readonly LocalBroker _broker;
    private readonly ActiveSiteRule _activeSite;
    private readonly string _indexDirectory;
    private readonly ScheduleTopics _topics = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _gate = new();

    /// <summary>Created on first use, so that nodes without schedule topics do not load the scheduler.</summary>
    private volatile ConcurrentDictionary<Leadership, PartitionScheduler>? _schedulers;
    private Task? _running;

    internal SchedulerService(NodeContext node, LocalBroker broker)
    {
        _node = node;
        _broker = broker;
        _activeSite = new ActiveSiteRule(broker.Metadata, broker.NodeId, TimeProvider.System);
        _indexDirectory = Path.Combine(node.Configuration.FirstDirectory, "schedule-index");
    }

    /// <param name="Epoch">
    /// A new epoch gets a new scheduler, because the log may have been truncated in between.
    /// </param>
    private sealed record Leadership(SchedulePartition Partition, int Epoch);

    public string Name => "scheduler";

    /// <summary>The status of each partition whose schedules this node delivers.</summary>
    public IReadOnlyList<ScheduleStatus> ReadStatus() =>
        [.. _schedulers?.Values.Select(scheduler => scheduler.ReadStatus()) ?? []];

    /// <summary>As <see cref="ReadStatus"/>, without paused and superseded topics, which wait on purpose.</summary>
    public IReadOnlyList<ScheduleStatus> ReadUnpausedStatus()
    {
        var unpaused = _schedulers?.Where(entry => !IsHeldOnPurpose(entry.Key.Partition.Source.Topic));
        return [.. unpaused?.Select(entry => entry.Value.ReadStatus()) ?? []];
    }

    public Task StartAsync(CancellationToken stopping)
    {
        // A killed node leaves its indexes behind.
        if (Directory.Exists(_indexDirectory))
        {
            Directory.Delete(_indexDirectory, recursive: true);
        }

        _broker.Metadata.ObserveAll(change => StartIfNeeded(change.Image));
        return Task.CompletedTask;
    }

    /// <summary>Stops the schedulers while the broker still serves them, so that no transaction stays open.</summary>
    public async Task DrainAsync()
    {
        Task running;
        lock (_gate)
        {
            // Setting the field also keeps StartIfNeeded from starting the loop later.
            _running ??= Task.CompletedTask;
            running = _running;
        }

        await _stopping.CancelAsync();
        await running;
        if (_schedulers is not null)
        {
            await StopSchedulersExceptAsync([]);
        }
    }

    public Task StopAsync() => DrainAsync();

    private void StartIfNeeded(MetadataImage image)
    {
        lock (_gate)
        {
            if (_running is null && _topics.TargetsIn(image).Count > 0)
            {
                _running = SupervisedLoop.Restarts((error, pause) => Failed(_node.Log, pause, error))
                    .Start(FollowLeadershipAsync, _stopping.Token);
            }
        }
    }

    private async Task FollowLeadershipAsync()
    {
        var schedulers = _schedulers;
        if (schedulers is null)
        {
            schedulers = new();
            _schedulers = schedulers;
        }

        while (true)
        {
            var metadataChanged = _broker.Metadata.NextChange();
            var leaderships = FindLeaderships(_broker.Metadata.Current);
            await StopSchedulersExceptAsync(leaderships);
            foreach (var leadership in leaderships.Where(leadership => !schedulers.ContainsKey(leadership)))
            {
                schedulers[leadership] = StartScheduler(leadership.Partition);
            }

            await metadataChanged.WaitAsync(_stopping.Token);
        }
    }

    /// <summary>
    /// Finds the schedule partitions that this broker leads. Skips read-only mirror topics, because the source cluster
    /// delivers their records until the cutover.
    /// </summary>
    private HashSet<Leadership> FindLeaderships(MetadataImage image)
    {
        var leaderships = new HashSet<Leadership>();
        foreach (var (scheduleTopic, target) in _topics.TargetsIn(image))
        {
            var topic = image.FindTopic(scheduleTopic);
            if (topic is null || image.Mirrors.Find(topic.Id) is { IsReadOnly: true })
            {
                continue;
            }

            foreach (var (index, registration) in topic.Partitions.Index())
            {
                if (registration.Leader == _broker.NodeId)
                {
                    var partition = new SchedulePartition(new TopicPartition(topic.Name, index), topic.Id, target);
                    leaderships.Add(new Leadership(partition, registration.LeaderEpoch));
                }
            }
        }

        return leaderships;
    }

    private Task StopSchedulersExceptAsync(HashSet<Leadership> current)
    {
        var disposals = new List<Task>();
        foreach (var leadership in _schedulers!.Keys.Except(current))
        {
            if (_schedulers.TryRemove(leadership, out var scheduler))
            {
                disposals.Add(scheduler.DisposeAsync().AsTask());
            }
        }

        return Task.WhenAll(disposals);
    }

    private PartitionScheduler StartScheduler(SchedulePartition partition) =>
        new(
            partition,
            ConnectClient,
            _node.ClientOptionsOf(SchedulerAuthorizer.ServiceName),
            _indexDirectory,
            () => FindDeliveryProblem(partition),
            _broker.DryRun.FindProblemsAsync,
            _broker.Authorizer is AllowAllAuthorizer ? null : owner => FindOwnerProblem(partition, owner));

    private string? FindOwnerProblem(SchedulePartition partition, string? storedOwner)
    {
        var owner = storedOwner is null ? _node.Configuration.DefaultOwner : Requester.FromText(storedOwner);
        if (owner is null)
        {
            return $"It has no owner. Write it again, or start the brokers with {NodeKeys.DefaultOwner}=User:NAME.";
        }

        // The permission for a schedule topic includes that for its target.
        var topic = partition.Source.Topic;
        if (_broker.Authorizer.IsAllowed(owner.Principal, owner.Host, Operation.Write, Resource.Topic(topic)))
        {
            return null;
        }

        return $"Its owner {owner.Principal} may not write to both {topic} and {partition.Target}. "
            + "Grant that, cancel the schedule, or let another user write it again.";
    }

    private MilenaClient ConnectClient(ClientOptions options)
    {
        var (transport, address) = _broker.Reach(NodeContext.RequesterOf(SchedulerAuthorizer.ServiceName));
        return MilenaClient.Connect(transport, address, options);
    }

    private string? FindDeliveryProblem(SchedulePartition partition)
    {
        var image = _broker.Metadata.Current;
        if (ScheduleTopics.IsPaused(image, partition.Source.Topic))
        {
            return $"Delivery is paused by {Schedules.PausedSetting}.";
        }

        return ScheduleTopics.FindTargetProblem(image, partition.Target)
            ?? FindStandbyReason(partition.Source.Topic)
            ?? FindStandbyReason(partition.Target);
    }

    private string? FindStandbyReason(string topic) => Standby.Parse(_activeSite.ResolveSetting(topic)).Explain(topic);

    private bool IsHeldOnPurpose(string topic) =>
        ScheduleTopics.IsPaused(_broker.Metadata.Current, topic)
        || _activeSite.ResolveSetting(topic) == Standby.Superseded;

    [LoggerMessage(
        Level = LogLevel.Error,
        Message = "The schedulers cannot follow the metadata. The next attempt begins in {Pause}")]
    private static partial void Failed(ILogger logger, TimeSpan pause, Exception error);
}
