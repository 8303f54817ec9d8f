namespace Milena.Connectors.Elasticsearch;

/// <summary>The bulk operation that one record performs on one document.</summary>
/// <param name="Id">Null where the server chooses it.</param>
/// <param name="IsOnce">
/// True if the server applies the operation at most once, because it is a create or has an external version. A conflict
/// then means that the server already has this record or a newer one. If false, a conflict means a concurrent change.
/// </param>
/// <param name="Lines">The operation's lines in a bulk request.</param>
internal sealed record Operation(SinkRecord Record, string Target, string? Id, bool IsOnce, byte[] Lines)
{
    /// <summary>False if the operation has no version, or one from a header.</summary>
    public bool HasOffsetAsVersion { get; init; }
}
