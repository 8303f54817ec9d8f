namespace Milena.Connectors.Elasticsearch;

/// <summary>The bulk operation that one record performs on one document.</summary>
/// <param name="Id">Null where the server chooses it.</param>
/// <param name="IsOnce">
/// Whether a conflict means that the server already has this record or a newer one. Otherwise it means a concurrent
/// change of the document.
/// </param>
/// <param name="Lines">The operation's lines in a bulk request.</param>
internal sealed record Operation(SinkRecord Record, string Target, string? Id, bool IsOnce, byte[] Lines);
