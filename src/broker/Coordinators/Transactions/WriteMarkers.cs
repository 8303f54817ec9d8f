using Milena.Model;

namespace Milena.Coordinators.Transactions;

/// <summary>The call with which a coordinator requests the markers for all partitions of a transaction.</summary>
/// <param name="Epoch">
/// The epoch of the markers. In transaction protocol version 2 it is above the epoch of the records.
/// </param>
/// <param name="Version">The transaction protocol version of the client.</param>
public sealed record WriteMarkers(
    string TransactionalId,
    long ProducerId,
    short Epoch,
    bool Commit,
    short Version,
    IReadOnlyList<TopicPartition> Partitions);
