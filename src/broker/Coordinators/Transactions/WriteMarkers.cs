using Milena.Model;

namespace Milena.Coordinators.Transactions;

/// <summary>The call by which a coordinator has all partitions of a transaction hear of its end.</summary>
/// <param name="Epoch">That the markers carry. In the second version of the protocol it is above the one that the records have.</param>
/// <param name="Version">Of the protocol that the transaction's client speaks.</param>
public sealed record WriteMarkers(string TransactionalId, long ProducerId, short Epoch, bool Commit, short Version, IReadOnlyList<TopicPartition> Partitions);
