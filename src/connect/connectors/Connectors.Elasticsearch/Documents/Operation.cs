using Milena.Connect.Api;

namespace Milena.Connectors.Elasticsearch;

/// <summary>What one record does to one document.</summary>
/// <param name="Id">Null where the server chooses it.</param>
/// <param name="IsOnce">Whether the server refuses it with a conflict when it has that record already, or a newer one. Otherwise a conflict means that others change the document at the moment.</param>
/// <param name="Lines">As a bulk request has them.</param>
internal sealed record Operation(SinkRecord Record, string Target, string? Id, bool IsOnce, byte[] Lines);
