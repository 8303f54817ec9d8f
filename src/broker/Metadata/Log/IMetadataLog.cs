using Milena.Metadata.Image;
using Milena.Protocol;

namespace Milena.Metadata.Log;

/// <summary>
/// The replicated log of the cluster's decisions, as the node sees it. One implementation per kind of quorum.
/// </summary>
/// <remarks>
/// Committed batches reach the listener in order, each exactly once, on one thread at a time. A leader appends in its
/// own epoch; an append in an older one is refused, so that of two controllers at most one takes effect.
/// </remarks>
public interface IMetadataLog : IAsyncDisposable
{
    /// <summary>The offset that the next record will have.</summary>
    long EndOffset { get; }

    /// <summary>Bytes of committed records that the newest snapshot does not contain.</summary>
    long BytesSinceSnapshot { get; }

    /// <summary>Replays the committed records, then stands for election. Both are reported to the listener.</summary>
    void Start(IMetadataLogListener listener);

    /// <summary>Appends records as one batch: all of them are committed or none.</summary>
    /// <returns>
    /// The offset of the last record. The batch counts as committed only once it has been passed to the listener.
    /// </returns>
    /// <exception cref="NotControllerException">
    /// This node does not lead the quorum in <paramref name="epoch"/>.
    /// </exception>
    /// <exception cref="Storage.LogIOException">
    /// The disk failed: nothing was decided, and the node must give up leading.
    /// </exception>
    long Append(int epoch, IReadOnlyList<IMessage> records);

    /// <summary>
    /// Writes an image of committed records as a snapshot, then deletes the history that is beyond retention.
    /// </summary>
    /// <remarks>
    /// Blocks on the disk: do not call it on the log's thread or from an actor. One call at a time, which may run
    /// concurrently with <see cref="Append"/>.
    /// </remarks>
    /// <exception cref="IOException">The write failed; the snapshots and the log are unchanged.</exception>
    void WriteSnapshot(MetadataImage image);
}

public interface IMetadataLogListener
{
    /// <summary>
    /// Committed records, up to and including <paramref name="lastOffset"/>. The list is empty for the quorum's control
    /// batches.
    /// </summary>
    /// <param name="isSnapshot">True if the records form a complete image that replaces the current one.</param>
    void Committed(IReadOnlyList<IMessage> records, long lastOffset, int epoch, bool isSnapshot);

    /// <summary>
    /// This node leads the quorum in <paramref name="epoch"/>, having applied all that earlier leaders committed.
    /// </summary>
    void BecameLeader(int epoch);

    /// <summary>This node no longer leads, or cannot write. It will not commit its pending records.</summary>
    void LostLeadership(Exception? cause);
}

/// <summary>An append by a node that does not lead the quorum in that epoch.</summary>
public sealed class NotControllerException(string message) : Exception(message);
