using System.Globalization;
using Akka.Actor;
using Microsoft.Extensions.Logging;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Platform;
using Milena.Storage;
using Milena.Tier;

namespace Milena.Replication;

/// <summary>
/// The entry point to this broker's replicas: creates the components that all replicas share, and stops them in order.
/// </summary>
/// <remarks>This class only connects the components; each is documented in its own file.</remarks>
public sealed class ReplicaHost : IDisposable
{
    private readonly ConfigResolver _configs;
    private readonly ILogger _logger;
    private readonly DirectoryCordons _cordons;
    private readonly MoveRequests _moveRequests;
    private readonly long _startedAt;

    /// <param name="controller">Decides on the in-sync replicas of the partitions that this broker leads.</param>
    /// <param name="connector">Reaches the leaders of the partitions that this broker follows.</param>
    /// <param name="recordTime">See <see cref="RecordTime"/>; null to use <paramref name="time"/>.</param>
    /// <param name="tierStore">The store to which sealed segments are copied; null without tiered storage.</param>
    /// <param name="repair">Null for the defaults.</param>
    /// <param name="expiryTime">See <see cref="ExpiryTime"/>; null to use <see cref="RecordTime"/>.</param>
    public ReplicaHost(
        int brokerId,
        LogDirectories directories,
        MetadataStore metadata,
        ConfigResolver configs,
        IPartitionController controller,
        ILeaderConnector connector,
        TimeProvider time,
        ILogger logger,
        TimeProvider? recordTime = null,
        ITierStore? tierStore = null,
        RepairSettings? repair = null,
        TimeProvider? expiryTime = null)
    {
        LogDirectories = directories;
        _configs = configs;
        Time = time;
        RecordTime = recordTime ?? time;
        ExpiryTime = expiryTime ?? RecordTime;
        _logger = logger;
        _startedAt = time.GetTimestamp();
        Settings = ReplicationSettings.From(configs);
        Metadata = new ReplicaMetadata(brokerId, metadata, configs);
        _cordons = new DirectoryCordons(directories, configs);
        DiskSpace = new DiskSpace(
            directories,
            () => long.Parse(configs.BrokerValue(metadata.Current, DiskReserve.Setting)!, CultureInfo.InvariantCulture),
            path => TellReplicasInDirectory(path, ReplicaActor.DiskSpaceFreed.Instance),
            logger);
        ShortageWarnings = new ShortageWarnings(time, logger);
        Logs = new ReplicaLogs(Metadata, directories, _cordons, DiskSpace, ShortageWarnings, logger);
        Lost = new LostReplicas(brokerId, directories, metadata, logger);
        Contact = new ControllerContact(metadata, time, Settings.Timeouts);
        Followers = FollowerLiveness.Of(Settings, time);
        SlowFollowers = new SlowFollowers(() => Logs.SyncTime);
        FollowerBrokers = new FollowerBrokers(Metadata.BrokerOf, Followers.IsSilent) { IsSlow = SlowFollowers.IsSlow };
        LeaderThrottle = ReplicationThrottle.Leading(
            brokerId, new ReplicationQuota(time, Settings.QuotaWindows, Settings.QuotaWindow));
        FollowerThrottle = ReplicationThrottle.Following(
            brokerId, new ReplicationQuota(time, Settings.QuotaWindows, Settings.QuotaWindow));
        Fetchers = new ReplicaFetchers(
            new FetcherContext(brokerId, Settings, connector, Metadata.BrokerOf, Logs, FollowerThrottle, time, logger));
        Proposals = new IsrProposals(brokerId, () => Metadata.BrokerEpoch, controller, time, logger);
        Assignments = new DirectoryAssignments(brokerId, () => Metadata.BrokerEpoch, controller, time, logger);
        Moves = new ReplicaMoves(
            Metadata, Directory, Logs, directories, DiskSpace, Assignments, Settings, time, logger);
        _moveRequests = new MoveRequests(Metadata, Directory, directories, _cordons, Lost, Moves);
        Compaction = new LogCompaction(directories, metadata, configs, GetSlowestFollowerOffset, time, logger);
        // A lambda, because the property is initialized after the constructor has run.
        var peers = new PeerReplicas(Metadata, Settings, connector, broker => IsNodeReachable(broker), time);
        Losses = new LossReporter(Metadata, directories, controller, Directory.Changed, time, logger);
        Repairs = new ReplicaRepairs(
            repair ?? RepairSettings.Default, Metadata, Directory, Logs, peers, Losses, time, logger);
        KeyIndexes = new KeyIndexMaintenance(directories.Threads, time, logger);
        Lease = new LeaderLease(Metadata, Contact, Settings.Timeouts, time);
        metadata.Observe(change => Lease.ObserveMetadata(change.Image));
        Keys = new KeyRequests(KeyIndexes, Lease, time);
        if (tierStore is not null)
        {
            var quotas = new TierQuotas(configs, time);
            var listingCheck = new TierListingCheck(Metadata, Repairs);
            Tiers = new TierMaintenance(
                Directory, metadata, Contact, Repairs, listingCheck, tierStore, quotas, Settings.TierInterval, time,
                RecordTime, ExpiryTime, logger);
            TieredEndCheck = new TieredEndCheck(Tiers, Metadata, Repairs, logger);
        }

        foreach (var (path, error) in directories.Failures)
        {
            ReplicationEvents.DirectoryOffline(logger, path, error);
        }

        directories.Failed += OnDirectoryFailed;
        directories.Interrupted += partition =>
            Find(partition)?.Actor.Tell(new ReplicaActor.LogInterrupted(), ActorRefs.NoSender);
        directories.Damaged += log =>
            Find(log.TopicPartition)?.Actor.Tell(ReplicaActor.RepairDue.Instance, ActorRefs.NoSender);
    }

    public int BrokerId => Metadata.BrokerId;

    /// <summary>
    /// Whether a broker's node is a reachable member of the Akka cluster. A node asks to join before it loads its
    /// logs.
    /// </summary>
    public Func<BrokerRegistration, bool> IsNodeReachable { get; init; } = _ => false;

    /// <summary>The running replicas.</summary>
    public ReplicaDirectory Directory { get; } = new();

    /// <summary>The replicas' logs, including those of replicas that are not running.</summary>
    public ReplicaLogs Logs { get; }

    /// <summary>The directories that hold the logs.</summary>
    public LogDirectories LogDirectories { get; }

    /// <summary>Which log directories are short of disk space.</summary>
    public DiskSpace DiskSpace { get; }

    public ReplicationSettings Settings { get; }

    public TimeProvider Time { get; }

    /// <summary>
    /// The clock by which records and groups age. It equals <see cref="Time"/>, except in tests that move it.
    /// </summary>
    public TimeProvider RecordTime { get; }

    /// <inheritdoc cref="LogEnvironment.ExpiryTime"/>
    public TimeProvider ExpiryTime { get; }

    public ControllerContact Contact { get; }

    public BrokerTraffic Traffic { get; } = new();

    /// <summary>The limit of what this broker sends to followers.</summary>
    public ReplicationThrottle LeaderThrottle { get; }

    /// <summary>The limit of what this broker fetches as a follower.</summary>
    public ReplicationThrottle FollowerThrottle { get; }

    public ReplicaRepairs Repairs { get; }

    /// <summary>Null without tiered storage.</summary>
    public TierMaintenance? Tiers { get; }

    /// <summary>Reads and conditional appends by key.</summary>
    public KeyRequests Keys { get; }

    /// <summary>Null without tiered storage.</summary>
    internal TieredEndCheck? TieredEndCheck { get; }

    internal LogCompaction Compaction { get; }

    internal KeyIndexMaintenance KeyIndexes { get; }

    internal LeaderLease Lease { get; }

    internal ReplicaMetadata Metadata { get; }

    internal ReplicaFetchers Fetchers { get; }

    /// <inheritdoc cref="ReplicaFetchers.FindOutages"/>
    public IReadOnlyList<LeaderOutage> LeaderOutages => Fetchers.FindOutages();

    internal FollowerLiveness Followers { get; }

    internal SlowFollowers SlowFollowers { get; }

    internal FollowerBrokers FollowerBrokers { get; }

    internal IsrProposals Proposals { get; }

    internal DirectoryAssignments Assignments { get; }

    internal ReplicaMoves Moves { get; }

    internal LostReplicas Lost { get; }

    internal LossReporter Losses { get; }

    internal ShortageWarnings ShortageWarnings { get; }

    /// <summary>
    /// Milliseconds since this object was created, by a monotonic clock: lag and timeouts must not follow jumps of the
    /// wall clock.
    /// </summary>
    internal long NowMs => (long)Time.GetElapsedTime(_startedAt).TotalMilliseconds;

    /// <summary>
    /// Completes when a replica's role, offsets, settings, followers or damage may have changed, when a log was copied,
    /// moved or deleted, when a log directory has failed, or when new broker settings apply.
    /// </summary>
    internal Task NextChange() => Directory.Changed.Next();

    /// <summary>Notes that a fetch from a follower's registered incarnation has arrived, for any partition.</summary>
    /// <param name="syncTime">How long the follower's disk takes to sync, as it has reported.</param>
    public void RecordFetchFrom(int follower, TimeSpan syncTime)
    {
        Followers.RecordFetch(follower);
        SlowFollowers.RecordSyncTime(follower, syncTime);
    }

    /// <inheritdoc cref="FollowerLiveness.BeginLongFetch"/>
    public long BeginLongFetchOf(int follower, TimeSpan maxWait) =>
        Followers.BeginLongFetch(follower, maxWait < Settings.MaxLag ? maxWait : Settings.MaxLag);

    /// <inheritdoc cref="FollowerLiveness.EndLongFetch"/>
    public void EndLongFetchOf(int follower, long dueAt) => Followers.EndLongFetch(follower, dueAt);

    /// <summary>
    /// This broker's replica of a partition, found by the topic's name in the committed metadata; null if there is
    /// none.
    /// </summary>
    public Replica? Find(TopicPartition partition) =>
        Metadata.Current.FindTopic(partition.Topic) is { } topic ? Directory.Find(topic.Id, partition.Partition) : null;

    /// <inheritdoc cref="ReplicaMetadata.BrokerOf"/>
    public BrokerRegistration? BrokerOf(int id) => Metadata.BrokerOf(id);

    public int MinInSyncReplicasOf(TopicPartition partition) => Metadata.MinInSyncReplicasOf(partition);

    /// <summary>The paths of the log directories that take no new replica, as the metadata says now.</summary>
    public IReadOnlySet<string> CordonedDirectories => _cordons.PathsIn(Metadata.Current);

    /// <inheritdoc cref="DirectoryCordons.IdsIn"/>
    public IReadOnlyList<Guid> CordonedIds(MetadataImage image) => _cordons.IdsIn(image);

    /// <inheritdoc cref="MoveRequests.Begin"/>
    public ErrorCode MoveReplica(TopicPartition partition, string path) => _moveRequests.Begin(partition, path);

    /// <summary>
    /// Opens every log of every directory. The committed metadata must be up to date by then, because partitions that
    /// it does not assign to this broker are set aside.
    /// </summary>
    /// <param name="threads"><inheritdoc cref="LoadedLogs.Load" path="/param[@name='threads']"/></param>
    public void LoadLogs(int threads)
    {
        Losses.Load();
        Logs.Load(threads);
        foreach (var id in Lost.Find())
        {
            // Do not report a replica in a failed directory as lost; the heartbeat reports that directory. The
            // assignment must stay, because it distinguishes a move's source from its target.
            var assigned = Metadata.RegistrationOf(id)!.DirectoryOf(BrokerId);
            var hasFailed = LogDirectories.Offline.Any(directory => directory.Identity.DirectoryId == assigned);
            if (!hasFailed && BrokerOf(BrokerId) is { } self && self.IsOnline(assigned))
            {
                _ = Assignments.SubmitAsync(id, DirectoryIds.Lost);
            }
        }

        // Measure before clients connect, so that their writes cannot fill the disk.
        DiskSpace.Measure();
        Compaction.Start();
        Repairs.Scrubber.Start();
        Tiers?.Start();
    }

    /// <summary>
    /// Asks the controller to remove a replica that temporarily cannot write from the ISR, if other replicas are in
    /// sync.
    /// </summary>
    internal void StepDown(ReplicaId id)
    {
        if (Metadata.RegistrationOf(id) is { Isr.Length: > 1 } registration && registration.Isr.Contains(BrokerId))
        {
            _ = Assignments.SubmitAsync(id, DirectoryIds.NoSpace);
        }
    }

    /// <summary>
    /// Applies the broker-wide settings. Called for the first metadata image and whenever settings change.
    /// </summary>
    /// <remarks>
    /// The settings of a topic reach its logs through their replicas (<see cref="ReplicaActor.Assign"/>).
    /// </remarks>
    internal void ApplyBrokerSettings(MetadataImage image)
    {
        LeaderThrottle.ApplySettings(image, _configs);
        FollowerThrottle.ApplySettings(image, _configs);
        Moves.Quota.BytesPerSecond =
            long.Parse(
                _configs.BrokerValue(image, "replica.alter.log.dirs.io.max.bytes.per.second")!,
                CultureInfo.InvariantCulture);
        Tiers?.Quotas.ApplySettings(image);
        Fetchers.ThrottleChanged();
        Directory.Changed.Notify();
    }

    /// <summary>
    /// Stops the communication with other brokers and the controller, and the moves between directories. The replicas
    /// stay as they are.
    /// </summary>
    public void StopCommunication()
    {
        Fetchers.Dispose();
        Proposals.Dispose();
        Assignments.Dispose();
        Losses.Dispose();
        Moves.Stop();
        Repairs.Stop();
    }

    /// <summary>
    /// The directories whose free space is below the reserve, or that are too full to create a file. Once a resource
    /// shortage has occurred, this call probes the disks and blocks.
    /// </summary>
    public IEnumerable<string> FindFullDirectories()
    {
        var belowReserve = DiskSpace.Shortages.Select(shortage => shortage.Directory);
        if (!ShortageWarnings.HasReported)
        {
            return belowReserve;
        }

        var online = LogDirectories.All.Except(LogDirectories.Offline);
        return belowReserve.Union(
            online.Where(directory => directory.IsTooFullForFile()).Select(directory => directory.FullPath));
    }

    /// <inheritdoc cref="ReplicaLogs.Close"/>
    public void Close(long brokerEpoch)
    {
        Dispose();
        Logs.Close(brokerEpoch);
    }

    /// <summary>
    /// Stops the replicas' threads after their running disk operations have finished. The logs stay open, and nothing
    /// more is written.
    /// </summary>
    public void Dispose()
    {
        StopCommunication();
        Compaction.Dispose();
        KeyIndexes.Dispose();
        Tiers?.Dispose();
        Moves.Dispose();
        Repairs.Dispose();
        Logs.Dispose();
    }

    /// <summary>
    /// The cleaner keeps tombstones from this offset on. Otherwise a follower that needs longer than
    /// <c>delete.retention.ms</c> to copy a compacted log would have to start again, for ever.
    /// </summary>
    private long GetSlowestFollowerOffset(Log log)
    {
        if (Find(log.TopicPartition) is not { } replica)
        {
            return long.MaxValue;
        }

        return replica.SlowestFollowerEnd(sinceMs: NowMs - (long)Settings.MaxLag.TotalMilliseconds);
    }

    private void OnDirectoryFailed(string path, Exception error)
    {
        ReplicationEvents.DirectoryOffline(_logger, path, error);
        TellReplicasInDirectory(path, new ReplicaActor.GoOffline(path));
        Moves.DirectoryFailed(path);
        Directory.Changed.Notify();
    }

    /// <summary>Sends a message to the replicas whose logs are in that directory.</summary>
    private void TellReplicasInDirectory(string path, object message)
    {
        foreach (var replica in Directory.All.Where(replica => Path.GetDirectoryName(replica.Log.Folder) == path))
        {
            replica.Actor.Tell(message, ActorRefs.NoSender);
        }
    }
}
