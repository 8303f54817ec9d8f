namespace Milena.Sql.Integration.Tests.Captured;

/// <summary>One node and the databases, each started when a test first needs it.</summary>
public sealed class CaptureServers : IDisposable
{
    private readonly Lazy<CaptureCluster> _node = new(() => new CaptureCluster(nodeCount: 1));
    private readonly Lazy<CapturedDatabase> _postgres = new(() => new CapturedPostgres());
    private readonly Lazy<CapturedDatabase> _mariaDb = new(() => new CapturedMariaDb());

    internal CaptureCluster Node => _node.Value;

    internal CapturedDatabase Postgres => _postgres.Value;

    internal CapturedDatabase GetDatabase(string kind) => kind == "postgres" ? Postgres : _mariaDb.Value;

    public void Dispose()
    {
        DisposeIfStarted(_node);
        DisposeIfStarted(_postgres);
        DisposeIfStarted(_mariaDb);
    }

    private static void DisposeIfStarted<T>(Lazy<T> server)
        where T : IDisposable
    {
        if (server.IsValueCreated)
        {
            server.Value.Dispose();
        }
    }
}

[CollectionDefinition(nameof(CaptureServers))]
public sealed class SharesCaptureServers : ICollectionFixture<CaptureServers>;
