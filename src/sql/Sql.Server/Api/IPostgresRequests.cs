using Milena.Sql.Server.Running;
using Milena.Sql.Types;

namespace Milena.Sql.Server.Api;

/// <summary>Serves the HTTP requests that choose PostgreSQL's dialect. Each request is a session of its own.</summary>
internal interface IPostgresRequests
{
    /// <summary>Runs one statement that gives rows.</summary>
    /// <param name="send">Sends the rows, which can be read until its task completes.</param>
    Task QueryAsync(PostgresRequest request, Func<RowStream, Task> send, CancellationToken cancellation);

    /// <summary>Runs statements that give no rows, as one implicit transaction.</summary>
    /// <returns>The response's JSON.</returns>
    Task<byte[]> ExecuteAsync(PostgresRequest request, CancellationToken cancellation);
}

/// <param name="Settings">The settings of the session, with <see cref="DialectSetting"/>.</param>
internal sealed record PostgresRequest(
    SqlNode Node, UserPermissions Rights, string Text, IReadOnlyDictionary<string, string> Settings);

/// <summary>The type of a result column whose values are JSON text already, which is sent as it is.</summary>
/// <param name="Name">The type that clients see.</param>
internal sealed record EncodedType(string Name) : SqlType
{
    protected override string Text => Name;
}
