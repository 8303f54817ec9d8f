using Milena.Protocol;

namespace Milena.Host.Modules;

/// <summary>
/// The endpoint that serves a <see cref="ServicePort"/>, for the startup banner and for other modules.
/// </summary>
public interface IServiceEndpoint
{
    ServicePort Port { get; }

    /// <summary>Null while the port is not bound, and where it is switched off.</summary>
    Uri? Address { get; }

    IEnumerable<string> Routes => [];

    /// <summary>The topic that must exist before the service has any work; null if the service needs none.</summary>
    string? WorkTopic => null;
}

/// <summary>Adds warnings to the readiness probe. They do not make a node unready.</summary>
public interface IHealthCheck
{
    /// <param name="timeout">How long to wait for a fresh result before returning the previous result.</param>
    Task<IReadOnlyList<string>> FindWarningsAsync(TimeSpan timeout, CancellationToken cancellation);
}

/// <summary>Writes the reports that clients read from the node's broker.</summary>
public interface INodeReports
{
    /// <param name="kind">Any but <see cref="ReportKind.Access"/>.</param>
    /// <returns>JSON in ASCII.</returns>
    Task<string> WriteAsync(ReportKind kind);
}
