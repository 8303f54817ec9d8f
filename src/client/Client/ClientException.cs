using Milena.Model;

namespace Milena.Client;

/// <summary>A request that the cluster refused, or that could not be carried out in time.</summary>
/// <param name="code">Kafka's error code; <see cref="ErrorCode.NetworkException"/> if no broker responded.</param>
public class ClientException(ErrorCode code, string message, Exception? inner = null) : Exception(message, inner)
{
    /// <summary>Kafka's error code; <see cref="ErrorCode.NetworkException"/> if no broker responded.</summary>
    public ErrorCode Code { get; } = code;

    /// <summary>Whether the same request may succeed later. The client has already retried until its timeout.</summary>
    public bool IsRetriable => Errors.IsRetriable(Code);
}

/// <summary>Classifies errors for the client's retry logic.</summary>
internal static class Errors
{
    /// <summary>Whether the error is temporary, or is resolved by newer metadata.</summary>
    public static bool IsRetriable(ErrorCode code) => code is
        ErrorCode.CorruptMessage or ErrorCode.UnknownTopicOrPartition or ErrorCode.LeaderNotAvailable
            or ErrorCode.NotLeaderOrFollower
        or ErrorCode.RequestTimedOut or ErrorCode.ReplicaNotAvailable or ErrorCode.NetworkException
        or ErrorCode.CoordinatorLoadInProgress
        or ErrorCode.CoordinatorNotAvailable or ErrorCode.NotCoordinator or ErrorCode.NotEnoughReplicas
        or ErrorCode.NotEnoughReplicasAfterAppend
        or ErrorCode.NotController or ErrorCode.KafkaStorageError or ErrorCode.FencedLeaderEpoch
        or ErrorCode.UnknownLeaderEpoch
        or ErrorCode.UnknownTopicId or ErrorCode.OffsetNotAvailable or ErrorCode.UnstableOffsetCommit
        or ErrorCode.ThrottlingQuotaExceeded
        or ErrorCode.InconsistentTopicId or ErrorCode.ConcurrentTransactions or ErrorCode.EligibleLeadersNotAvailable
        or ErrorCode.FetchSessionIdNotFound
        or ErrorCode.InvalidFetchSessionEpoch or ErrorCode.FetchSessionTopicIdError
        or ErrorCode.ShareSessionLimitReached;

    /// <summary>
    /// Whether the error is a connection failure or a timeout. The broker may still have executed the request.
    /// </summary>
    public static bool IsLostConnection(Exception error) =>
        error is IOException or TimeoutException or InvalidDataException;
}
