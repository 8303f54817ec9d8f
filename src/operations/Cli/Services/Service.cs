namespace Milena.Cli.Services;

/// <summary>A server beside the brokers that commands ask over HTTP.</summary>
/// <param name="Name">In messages.</param>
/// <param name="Option">By which the user says where it is.</param>
/// <param name="Address">Where it is otherwise.</param>
/// <param name="MediaType">Of what it is sent.</param>
internal sealed record Service(string Name, string Option, string Address, string MediaType)
{
    public static Service Registry { get; } = new("schema registry", "--registry", "http://127.0.0.1:8081", "application/vnd.schemaregistry.v1+json");

    public static Service Connect { get; } = new("Connect worker", "--worker", "http://127.0.0.1:8083", "application/json");
}

/// <summary>The server has answered, and refuses.</summary>
internal sealed class RefusedException(string message) : CommandException(message, ExitCodes.Failure);
