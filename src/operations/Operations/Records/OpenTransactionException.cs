namespace Milena.Operations.Records;

/// <summary>A read of committed records has ended early, at open transactions.</summary>
public sealed class OpenTransactionException(IReadOnlyList<UnstableRange> ranges)
    : Exception($"An open transaction holds back {string.Join(", ", ranges)}.");
