using System.Diagnostics.CodeAnalysis;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Log;

/// <summary>
/// Metadata records as Kafka frames them in a batch: a frame version of 1, the record's type and version, then its
/// body.
/// </summary>
public static class MetadataRecords
{
    private const uint FrameVersion = 1;

    public static byte[] ToBatch(IReadOnlyList<IMessage> records, long nowMs)
    {
        using var builder = new RecordBatchBuilder();
        foreach (var record in records)
        {
            builder.Add(nowMs, key: null, Encode(record));
        }

        return builder.Build();
    }

    public static byte[] Encode(IMessage record)
    {
        var (type, version) = GetTypeAndVersion(record);
        using var buffer = new MessageBuffer();
        var writer = new ProtocolWriter(buffer);
        writer.WriteUnsignedVarint(FrameVersion);
        writer.WriteUnsignedVarint((uint)type);
        writer.WriteUnsignedVarint((uint)version);
        record.Write(ref writer, version);
        return buffer.Written.ToArray();
    }

    /// <returns>False for a record that this version does not know, or that is malformed.</returns>
    public static bool TryDecode(ReadOnlyMemory<byte> value, [NotNullWhen(true)] out IMessage? record)
    {
        record = null;
        var reader = new ProtocolReader(value);
        if (reader.ReadUnsignedVarint() != FrameVersion)
        {
            return false;
        }

        var type = reader.ReadUnsignedVarint();
        var version = reader.ReadUnsignedVarint();
        record = type <= (uint)short.MaxValue && version <= (uint)short.MaxValue
            ? TryReadRecordBody((short)type, (short)version, ref reader)
            : null;
        // Reject a newer record version even if it parses, because it may give the same bytes another meaning.
        return record is not null && reader.IsAtEnd && version <= GetTypeAndVersion(record).Version;
    }

    private static IMessage? TryReadRecordBody(short type, short version, ref ProtocolReader reader) => type switch
    {
        RegisterBrokerRecord.ApiKey when RegisterBrokerRecord.TryRead(ref reader, version, out var read) => read,
        UnregisterBrokerRecord.ApiKey when UnregisterBrokerRecord.TryRead(ref reader, version, out var read) => read,
        TopicRecord.ApiKey when TopicRecord.TryRead(ref reader, version, out var read) => read,
        PartitionRecord.ApiKey when PartitionRecord.TryRead(ref reader, version, out var read) => read,
        ConfigRecord.ApiKey when ConfigRecord.TryRead(ref reader, version, out var read) => read,
        PartitionChangeRecord.ApiKey when PartitionChangeRecord.TryRead(ref reader, version, out var read) => read,
        RemoveTopicRecord.ApiKey when RemoveTopicRecord.TryRead(ref reader, version, out var read) => read,
        FeatureLevelRecord.ApiKey when FeatureLevelRecord.TryRead(ref reader, version, out var read) => read,
        ProducerIdsRecord.ApiKey when ProducerIdsRecord.TryRead(ref reader, version, out var read) => read,
        BrokerRegistrationChangeRecord.ApiKey
            when BrokerRegistrationChangeRecord.TryRead(ref reader, version, out var read) => read,
        UserScramCredentialRecord.ApiKey when UserScramCredentialRecord.TryRead(ref reader, version, out var read) =>
            read,
        RemoveUserScramCredentialRecord.ApiKey
            when RemoveUserScramCredentialRecord.TryRead(ref reader, version, out var read) => read,
        AccessControlEntryRecord.ApiKey when AccessControlEntryRecord.TryRead(ref reader, version, out var read) =>
            read,
        RemoveAccessControlEntryRecord.ApiKey
            when RemoveAccessControlEntryRecord.TryRead(ref reader, version, out var read) => read,
        DelegationTokenRecord.ApiKey when DelegationTokenRecord.TryRead(ref reader, version, out var read) => read,
        RemoveDelegationTokenRecord.ApiKey
            when RemoveDelegationTokenRecord.TryRead(ref reader, version, out var read) => read,
        ClientQuotaRecord.ApiKey when ClientQuotaRecord.TryRead(ref reader, version, out var read) => read,
        NoOpRecord.ApiKey when NoOpRecord.TryRead(ref reader, version, out var read) => read,
        LossRecord.ApiKey when LossRecord.TryRead(ref reader, version, out var read) => read,
        RemoveLossRecord.ApiKey when RemoveLossRecord.TryRead(ref reader, version, out var read) => read,
        MirrorRecord.ApiKey when MirrorRecord.TryRead(ref reader, version, out var read) => read,
        RemoveMirrorRecord.ApiKey when RemoveMirrorRecord.TryRead(ref reader, version, out var read) => read,
        MirrorCopyRecord.ApiKey when MirrorCopyRecord.TryRead(ref reader, version, out var read) => read,
        MirroredTopicRecord.ApiKey when MirroredTopicRecord.TryRead(ref reader, version, out var read) => read,
        MirrorEpochsRecord.ApiKey when MirrorEpochsRecord.TryRead(ref reader, version, out var read) => read,
        TruncationRecord.ApiKey when TruncationRecord.TryRead(ref reader, version, out var read) => read,
        LogHistoryRecord.ApiKey when LogHistoryRecord.TryRead(ref reader, version, out var read) => read,
        DeletedTopicRecord.ApiKey when DeletedTopicRecord.TryRead(ref reader, version, out var read) => read,
        RecoveryForkRecord.ApiKey when RecoveryForkRecord.TryRead(ref reader, version, out var read) => read,
        NodeIdRecord.ApiKey when NodeIdRecord.TryRead(ref reader, version, out var read) => read,
        VoterLedgerRecord.ApiKey when VoterLedgerRecord.TryRead(ref reader, version, out var read) => read,
        AwaitedSurvivorRecord.ApiKey when AwaitedSurvivorRecord.TryRead(ref reader, version, out var read) => read,
        BalancerMoveRecord.ApiKey when BalancerMoveRecord.TryRead(ref reader, version, out var read) => read,
        UnplacedReplicasRecord.ApiKey when UnplacedReplicasRecord.TryRead(ref reader, version, out var read) => read,
        _ => null,
    };

    private static (short Type, short Version) GetTypeAndVersion(IMessage record) => record switch
    {
        RegisterBrokerRecord => (RegisterBrokerRecord.ApiKey, RegisterBrokerRecord.HighestVersion),
        UnregisterBrokerRecord => (UnregisterBrokerRecord.ApiKey, UnregisterBrokerRecord.HighestVersion),
        TopicRecord => (TopicRecord.ApiKey, TopicRecord.HighestVersion),
        PartitionRecord => (PartitionRecord.ApiKey, PartitionRecord.HighestVersion),
        ConfigRecord => (ConfigRecord.ApiKey, ConfigRecord.HighestVersion),
        PartitionChangeRecord => (PartitionChangeRecord.ApiKey, PartitionChangeRecord.HighestVersion),
        RemoveTopicRecord => (RemoveTopicRecord.ApiKey, RemoveTopicRecord.HighestVersion),
        FeatureLevelRecord => (FeatureLevelRecord.ApiKey, FeatureLevelRecord.HighestVersion),
        ProducerIdsRecord => (ProducerIdsRecord.ApiKey, ProducerIdsRecord.HighestVersion),
        BrokerRegistrationChangeRecord =>
            (BrokerRegistrationChangeRecord.ApiKey, BrokerRegistrationChangeRecord.HighestVersion),
        UserScramCredentialRecord => (UserScramCredentialRecord.ApiKey, UserScramCredentialRecord.HighestVersion),
        RemoveUserScramCredentialRecord =>
            (RemoveUserScramCredentialRecord.ApiKey, RemoveUserScramCredentialRecord.HighestVersion),
        AccessControlEntryRecord => (AccessControlEntryRecord.ApiKey, AccessControlEntryRecord.HighestVersion),
        RemoveAccessControlEntryRecord =>
            (RemoveAccessControlEntryRecord.ApiKey, RemoveAccessControlEntryRecord.HighestVersion),
        DelegationTokenRecord => (DelegationTokenRecord.ApiKey, DelegationTokenRecord.HighestVersion),
        RemoveDelegationTokenRecord => (RemoveDelegationTokenRecord.ApiKey, RemoveDelegationTokenRecord.HighestVersion),
        ClientQuotaRecord => (ClientQuotaRecord.ApiKey, ClientQuotaRecord.HighestVersion),
        NoOpRecord => (NoOpRecord.ApiKey, NoOpRecord.HighestVersion),
        LossRecord => (LossRecord.ApiKey, LossRecord.HighestVersion),
        RemoveLossRecord => (RemoveLossRecord.ApiKey, RemoveLossRecord.HighestVersion),
        MirrorRecord => (MirrorRecord.ApiKey, MirrorRecord.HighestVersion),
        RemoveMirrorRecord => (RemoveMirrorRecord.ApiKey, RemoveMirrorRecord.HighestVersion),
        MirrorCopyRecord => (MirrorCopyRecord.ApiKey, MirrorCopyRecord.HighestVersion),
        MirroredTopicRecord => (MirroredTopicRecord.ApiKey, MirroredTopicRecord.HighestVersion),
        MirrorEpochsRecord => (MirrorEpochsRecord.ApiKey, MirrorEpochsRecord.HighestVersion),
        TruncationRecord => (TruncationRecord.ApiKey, TruncationRecord.HighestVersion),
        LogHistoryRecord => (LogHistoryRecord.ApiKey, LogHistoryRecord.HighestVersion),
        DeletedTopicRecord => (DeletedTopicRecord.ApiKey, DeletedTopicRecord.HighestVersion),
        RecoveryForkRecord => (RecoveryForkRecord.ApiKey, RecoveryForkRecord.HighestVersion),
        NodeIdRecord => (NodeIdRecord.ApiKey, NodeIdRecord.HighestVersion),
        VoterLedgerRecord => (VoterLedgerRecord.ApiKey, VoterLedgerRecord.HighestVersion),
        AwaitedSurvivorRecord => (AwaitedSurvivorRecord.ApiKey, AwaitedSurvivorRecord.HighestVersion),
        BalancerMoveRecord => (BalancerMoveRecord.ApiKey, BalancerMoveRecord.HighestVersion),
        UnplacedReplicasRecord => (UnplacedReplicasRecord.ApiKey, UnplacedReplicasRecord.HighestVersion),
        _ => throw new ArgumentException($"{record.GetType().Name} is no metadata record."),
    };
}
