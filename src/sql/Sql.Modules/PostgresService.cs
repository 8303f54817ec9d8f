using System.Net;
using Milena.Host.Modules;
using Milena.Sql.Server.Postgres;

namespace Milena.Sql.Modules;

/// <summary>Adds a PostgreSQL protocol listener to the SQL server. The listener stops when that server stops.</summary>
internal sealed class PostgresService(NodeContext node, PostgresSettings settings, SqlService sql)
    : OnDemandService(node, PostgresModule.Port)
{
    public override string Name => "postgres";

    protected override string Scheme => "postgresql";

    public override Task StartAsync(CancellationToken stopping) =>
        sql.Address is null ? Task.CompletedTask : base.StartAsync(stopping);

    protected override async Task StartServerAsync(IPEndPoint listen)
    {
        await sql.LoadAsync();
        var server = sql.Server ?? throw new InvalidOperationException("The SQL server does not run.");
        server.ListenForPostgres(listen, CreateLogins());
    }

    private PostgresLogins? CreateLogins()
    {
        if (Node.Http.LoginsFor("PostgreSQL's protocol", "postgres") is not { } users)
        {
            return null;
        }

        return new PostgresLogins(users.Logins, users.Authorizer, users.RefuseAsync)
        {
            AcceptsPasswords = users.AcceptsPasswords,
            AcceptsTokens = users.AcceptsTokens,
            Scram = settings.PlainPasswords ? null : users.Scram,
        };
    }
}
