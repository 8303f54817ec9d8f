namespace Milena.RestProxy.V3.Documentation;

/// <summary>Endpoint metadata that describes a route in the OpenAPI document.</summary>
internal sealed record RouteDoc(string Summary)
{
    public IReadOnlyList<QueryParameter> Query { get; init; } = [];

    public IReadOnlyList<QueryParameter> Headers { get; init; } = [];

    /// <summary>The type of the request's body; null where it has none.</summary>
    public Type? Body { get; init; }

    /// <summary>The type of the response's body; null where it has none.</summary>
    public Type? Response { get; init; }

    /// <summary>Whether the request and response bodies are streams of such objects.</summary>
    public bool IsStream { get; init; }

    /// <summary>The status of a successful response.</summary>
    public int Status { get; init; } = 200;
}

/// <param name="Type">The name of a JSON Schema type.</param>
internal sealed record QueryParameter(string Name, string Description, string Type = "string", bool IsRequired = false);
