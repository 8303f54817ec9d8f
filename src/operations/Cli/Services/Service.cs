namespace Milena.Cli.Services;

/// <summary>An HTTP service that commands call.</summary>
/// <param name="Name">The name in messages.</param>
/// <param name="Option">The option that sets its address.</param>
/// <param name="Address">The default address.</param>
/// <param name="MediaType">The media type of requests.</param>
/// <param name="Setting">The key in a client's settings that sets its address.</param>
/// <param name="Key">The name in the brokers' reports.</param>
internal sealed record Service(
    string Name, string Option, string Address, string MediaType, string Setting, string Key)
{
    public static Service Registry { get; } = new(
        "schema registry", "--registry", "http://127.0.0.1:8081", "application/vnd.schemaregistry.v1+json",
        "schema.registry.url", "registry");

    public static Service Connect { get; } =
        new("Connect worker", "--worker", "http://127.0.0.1:8083", "application/json", "connect.url", "connect");

    public static Service Sql { get; } =
        new("SQL server", "--sql", "http://127.0.0.1:8088", "application/vnd.ksql.v1+json", "ksql.url", "sql");
}

/// <summary>Thrown when a service is reachable but rejects the request.</summary>
internal sealed class RejectedException(string message) : CommandException(message, ExitCodes.Failure);
