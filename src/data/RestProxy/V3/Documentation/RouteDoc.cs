namespace Milena.RestProxy.V3.Documentation;

/// <summary>What the document of the API says of a route besides its path and method: metadata of endpoints.</summary>
internal sealed record RouteDoc(string Summary)
{
    public IReadOnlyList<QueryParameter> Query { get; init; } = [];

    /// <summary>The type of the request's body; null where it has none.</summary>
    public Type? Body { get; init; }

    /// <summary>The type of the answer's body; null where it has none.</summary>
    public Type? Answer { get; init; }

    /// <summary>Where the body is a stream of such objects, and the answer too.</summary>
    public bool IsStream { get; init; }

    /// <summary>Of an answer without an error.</summary>
    public int Status { get; init; } = 200;
}

/// <param name="Type">As JSON Schema names it.</param>
internal sealed record QueryParameter(string Name, string Description, string Type = "string", bool IsRequired = false);
