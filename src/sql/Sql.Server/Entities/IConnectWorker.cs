using Milena.Http;

namespace Milena.Sql.Server.Entities;

/// <summary>A worker of Kafka Connect, which runs the connectors that statements manage.</summary>
/// <remarks>
/// All methods throw a <see cref="RejectedException"/>: with the worker's message and status if the worker refuses, and
/// with status 503 if it does not respond.
/// </remarks>
internal interface IConnectWorker
{
    /// <summary>The names of all connectors.</summary>
    Task<IReadOnlyList<string>> ListAsync(CancellationToken cancellation);

    Task<ConnectorInfo> DescribeAsync(string connector, CancellationToken cancellation);

    Task<ConnectorStatus> StatusAsync(string connector, CancellationToken cancellation);

    /// <summary>The topics that a connector has used.</summary>
    Task<IReadOnlyList<string>> TopicsAsync(string connector, CancellationToken cancellation);

    Task<IReadOnlyList<ConnectorPluginEntity>> ListPluginsAsync(CancellationToken cancellation);

    Task<ConnectorInfo> CreateAsync(
        string connector, IReadOnlyDictionary<string, string> config, CancellationToken cancellation);

    Task DeleteAsync(string connector, CancellationToken cancellation);
}
