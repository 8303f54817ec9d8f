using Akka.Actor;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Storage;

namespace Milena.Replication;

/// <content>The messages that other classes send to a replica.</content>
public sealed partial class ReplicaActor
{
    // Roles and life cycle

    /// <summary>Take the role that the committed metadata assigns: leader in this epoch, or follower.</summary>
    /// <param name="Mirror">Null for a writable topic.</param>
    public sealed record Assign(
        PartitionRegistration Registration, LogSettings Settings, int MinInSyncReplicas, MirrorRole? Mirror = null)
        : INoSerializationVerificationNeeded;

    /// <summary>A log directory failed: serve nothing from there.</summary>
    public sealed record GoOffline(string Path) : INoSerializationVerificationNeeded;

    /// <summary>
    /// The replica's copy in another directory has caught up, and the controller has accepted the move: replace the log
    /// with the copy.
    /// </summary>
    internal sealed record Move(ReplicaMove Copy) : INoSerializationVerificationNeeded;

    /// <summary>Tiered storage has responded to a leader that has no records.</summary>
    /// <param name="End">The offset after the last record in the store; 0 if it has none.</param>
    internal sealed record StoreEnds(long End) : INoSerializationVerificationNeeded;

    /// <summary>
    /// The topic is deleted, or the replica assigned elsewhere: give up the log, which the sender then deletes.
    /// </summary>
    public sealed record Retire(TaskCompletionSource Reply) : INoSerializationVerificationNeeded, IAwaited
    {
        /// <summary>A stopped replica has already released its log.</summary>
        public void Undelivered() => Reply.TrySetResult();
    }

    // To a leader

    /// <summary>Append one validated batch; <paramref name="Reply"/> is completed exactly once.</summary>
    /// <param name="Batch">
    /// The base offset and leader epoch are written into it. It must not change until the reply releases it.
    /// </param>
    /// <param name="Acks">When to reply. 0: once the batch is in the log. -1: once it is committed.</param>
    /// <param name="TimeoutMs">How long the append may wait to be committed.</param>
    /// <param name="LeaderEpoch">
    /// Append only in this leader epoch, because the batch may be based on state that is invalid in a later epoch.
    /// Appends from clients use <see cref="Append.AnyEpoch"/>.
    /// </param>
    /// <param name="Origin">The kind of sender, which decides what the log checks.</param>
    /// <param name="Entry">As for <see cref="Log.Append"/>.</param>
    public sealed record Append(
        Memory<byte> Batch,
        short Acks,
        AppendCompletion Reply,
        int TimeoutMs = Append.DefaultTimeoutMs,
        int LeaderEpoch = Append.AnyEpoch,
        AppendOrigin Origin = AppendOrigin.Client,
        long Entry = Append.AnyTransaction) : INoSerializationVerificationNeeded, IAwaited
    {
        public const int DefaultTimeoutMs = 30_000;
        public const int AnyEpoch = -1;

        /// <summary>
        /// The timeout for an append that Kafka acknowledges at once. Clients may send any value with it, even 0.
        /// </summary>
        public static int ExtendTimeout(int timeoutMs) => Math.Max(timeoutMs, 30_000);
        public const long AnyTransaction = Storage.Log.AnyTransaction;

        /// <summary>
        /// The log end offset at which the batch must be appended, unless the batch is a duplicate. Null for any
        /// offset.
        /// </summary>
        public long? AtOffset { get; init; }

        /// <summary>As for <see cref="Log.Append"/>.</summary>
        public uint OriginalCrc { get; init; }

        /// <summary>Null for a plain append.</summary>
        internal KeyCondition? Condition { get; init; }

        /// <summary>Null if the batch does not depend on earlier ones, or has sequence numbers.</summary>
        public AppendSeries? Series { get; init; }

        public void Undelivered() => Reply.Complete(AppendOutcome.Failed(ErrorCode.NotLeaderOrFollower));
    }

    /// <summary>Responds with the log end offset once all appends sent before it are in the log.</summary>
    public sealed record Barrier(TaskCompletionSource<long> Reply) : INoSerializationVerificationNeeded, IAwaited
    {
        public void Undelivered() => Reply.TrySetException(new InvalidOperationException("The replica has ended."));
    }

    /// <summary>
    /// A follower's fetch shows that it holds everything below an offset. Its log was checked and does not diverge from
    /// this log.
    /// </summary>
    /// <param name="BrokerEpoch">The follower's incarnation.</param>
    /// <param name="LeaderEpoch">
    /// The leader epoch in which the fetch was checked; the message is invalid in a later epoch.
    /// </param>
    /// <param name="LogStartOffset">The first offset that the follower still holds.</param>
    /// <param name="LeaderEndOffset">
    /// The leader's log end offset at the time of the fetch. More appends may have come before this message.
    /// </param>
    public sealed record FollowerFetched(
        int Follower, long BrokerEpoch, int LeaderEpoch, long FetchOffset, long LogStartOffset, long LeaderEndOffset)
        : INoSerializationVerificationNeeded;

    /// <summary>Check whether a follower has lagged for too long.</summary>
    public sealed record CheckIsr : INoSerializationVerificationNeeded
    {
        public static CheckIsr Instance { get; } = new();
    }

    /// <summary>The controller's response to a proposal of this leader.</summary>
    public sealed record IsrResponded(IsrProposal Proposal, IsrResponse Response) : INoSerializationVerificationNeeded;

    /// <summary>
    /// Append batches of the mirror's source at their offsets, and follow the source's log start offset.
    /// </summary>
    /// <param name="EndOffset">
    /// The log end offset that the batches continue. They are rejected if the log ends elsewhere.
    /// </param>
    /// <param name="Batches">
    /// May be empty. The leader epoch is written into them, and they must not change until the reply.
    /// </param>
    /// <param name="Reply">
    /// NOT_LEADER_OR_FOLLOWER if the role or the end has changed. Not completed if the actor stops first.
    /// </param>
    public sealed record AppendMirrored(
        int LeaderEpoch,
        long EndOffset,
        Memory<byte> Batches,
        long LogStartOffset,
        TaskCompletionSource<AppendOutcome> Reply)
        : INoSerializationVerificationNeeded;

    /// <summary>
    /// Drop all records and restart at the source's log start offset, which is beyond the local log end.
    /// </summary>
    public sealed record BeginMirrored(int LeaderEpoch, long Offset, TaskCompletionSource<AppendOutcome> Reply)
        : INoSerializationVerificationNeeded
    {
        /// <summary>
        /// The log end offset that the sender has seen. The message is rejected if the log ends elsewhere.
        /// </summary>
        public long EndOffset { get; init; }
    }

    // To a follower

    /// <summary>Append the batches of the leader's fetch response.</summary>
    /// <param name="At">Where the fetch began.</param>
    /// <param name="Batches">
    /// The bytes as they are in the leader's log; may be empty. They must not change until the reply.
    /// </param>
    /// <param name="HighWatermark">The leader's high watermark.</param>
    /// <param name="LogStartOffset">The leader's log start offset.</param>
    /// <param name="Reply">Not completed if the actor stops first.</param>
    public sealed record AppendFetched(
        FetchPosition At, ReadOnlyMemory<byte> Batches, long HighWatermark, long LogStartOffset,
        TaskCompletionSource<FollowResult> Reply) : INoSerializationVerificationNeeded
    {
        /// <summary>The <see cref="LogSlice.Age"/> of the batches at the leader; zero if it has sent none.</summary>
        public TimeSpan Age { get; init; }
    }

    /// <summary>
    /// This log diverges from the leader's: drop the records that the leader does not have (KIP-279, KIP-595).
    /// </summary>
    /// <param name="Epoch">The largest epoch that the leader has and that is not above this log's last one.</param>
    /// <param name="EndOffset">Where that epoch ends in the leader's log.</param>
    public sealed record Truncate(FetchPosition At, int Epoch, long EndOffset, TaskCompletionSource<FollowResult> Reply)
        : INoSerializationVerificationNeeded;

    /// <summary>
    /// Start the log again at <paramref name="LeaderLogStartOffset"/>. The leader does not hold the fetched offset, or
    /// holds earlier records that this empty log lacks.
    /// </summary>
    public sealed record StartOver(
        FetchPosition At, long LeaderLogStartOffset, TaskCompletionSource<FollowResult> Reply)
        : INoSerializationVerificationNeeded;

    /// <summary>Raise <see cref="LogCompaction.CopiedEnd"/>, and then append.</summary>
    internal sealed record AppendCompacted(AppendFetched Fetched, EpochEnd CompactionEnd)
        : INoSerializationVerificationNeeded;

    /// <summary>
    /// Adopt the leader's <see cref="LogCompaction.PurgedOffset"/>, which differs from the one under which
    /// this log has copied so far.
    /// </summary>
    internal sealed record AdoptPurged(
        FetchPosition At, long PurgedOffset, long LeaderLogStartOffset, TaskCompletionSource<FollowResult> Reply)
        : INoSerializationVerificationNeeded;

    /// <summary>The log's disk has enough free space again: continue copying.</summary>
    internal sealed record DiskSpaceFreed : INoSerializationVerificationNeeded
    {
        public static DiskSpaceFreed Instance { get; } = new();
    }

    // Deleting records

    /// <summary>Delete the records below an offset, -1 for all below the high watermark (DeleteRecords).</summary>
    public sealed record MoveLogStart(long Offset, TaskCompletionSource<(ErrorCode Error, long LogStartOffset)> Reply)
        : INoSerializationVerificationNeeded, IAwaited
    {
        /// <summary>The log end offset when the flush for this request was started; null before that.</summary>
        internal long? FlushedEnd { get; init; }

        public void Undelivered() => Reply.TrySetResult((ErrorCode.NotLeaderOrFollower, -1));
    }

    /// <summary>Drop the segments that retention no longer keeps.</summary>
    public sealed record ApplyRetention : INoSerializationVerificationNeeded
    {
        public static ApplyRetention Instance { get; } = new();
    }

    // Repairs

    /// <summary>Check the log and repair it, if it needs that.</summary>
    internal sealed record RepairDue : INoSerializationVerificationNeeded
    {
        public static RepairDue Instance { get; } = new();
    }

    /// <summary>The log has records that cannot be read.</summary>
    internal sealed record DamageConfirmed : INoSerializationVerificationNeeded
    {
        public static DamageConfirmed Instance { get; } = new();
    }

    /// <summary>Change the log and flush it, while nothing else is written.</summary>
    /// <param name="TakeoverEpoch">
    /// If set, the change is made only while this replica waits to lead in that epoch. If null, it is made in any role.
    /// </param>
    /// <param name="Reply">False if nothing was done, or the disk failed.</param>
    internal sealed record ChangeLog(Log Log, Action<Log> Change, int? TakeoverEpoch, TaskCompletionSource<bool> Reply)
        : INoSerializationVerificationNeeded;

    /// <summary>A shortage may have interrupted the replica's log.</summary>
    internal sealed record LogInterrupted : INoSerializationVerificationNeeded, Akka.Event.IDeadLetterSuppression;
}
