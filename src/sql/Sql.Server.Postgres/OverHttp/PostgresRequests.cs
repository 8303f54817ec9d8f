using Milena.Platform;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.Server.Api;
using Milena.Sql.Server.Postgres.Catalogs;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres.OverHttp;

/// <summary>
/// Serves HTTP requests with the session, planner and execution of PostgreSQL's protocol, so that a statement has one
/// meaning on both ports.
/// </summary>
internal sealed class PostgresRequests : IPostgresRequests
{
    /// <summary>The name of the user if clients need not log in.</summary>
    private const string AnonymousUser = "anonymous";

    private TopicSampler? _sampler;

    public async Task QueryAsync(PostgresRequest request, Func<RowStream, Task> send, CancellationToken cancellation)
    {
        await using var session = OpenSession(request);
        var query = new HttpQuery(session, CreatePlanner(session));
        // Planning may block on a lookup in the schema registry.
        await send(await ServiceThreads.Run(() => query.StartAsync(Parse(request.Text), cancellation), cancellation));
    }

    public async Task<byte[]> ExecuteAsync(PostgresRequest request, CancellationToken cancellation)
    {
        await using var session = OpenSession(request);
        var script = new HttpScript(session, CreatePlanner(session));
        return await ServiceThreads.Run(() => script.RunAsync(Parse(request.Text), cancellation), cancellation);
    }

    /// <summary>Removes the warnings that writes and commits have left in the session.</summary>
    public static List<string> TakeWarnings(ClientSession session)
    {
        var warnings = new List<string>();
        while (session.Warnings.TryDequeue(out var warning))
        {
            warnings.Add(warning);
        }

        return warnings;
    }

    private static List<PgStatement> Parse(string text) => PgParser.Split(text).ConvertAll(StatementReader.Read);

    private static ClientSession OpenSession(PostgresRequest request)
    {
        var user = request.Rights.Caller?.Principal.Name ?? AnonymousUser;
        return new ClientSession(request.Node, request.Rights, 0, user, request.Settings, request.Node.Options.Memory);
    }

    private StatementPlanner CreatePlanner(ClientSession session)
    {
        var node = session.Node;
        LazyInitializer.EnsureInitialized(ref _sampler, () => new TopicSampler(node.Client, node.Schemas));
        return new StatementPlanner(session, _sampler);
    }
}
