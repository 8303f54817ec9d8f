using Milena.Schemas;

namespace Milena.Sql.Formats;

/// <summary>What a statement says about the schema of keys or values.</summary>
/// <param name="Id">Of the registered schema that data is written with; null for the one that follows from the columns.</param>
/// <param name="Name">Of the record or message; null for the usual one.</param>
/// <param name="Nulls">How Protobuf tells null from 0 and the empty text: OPTIONAL, WRAPPER, or null for not at all.</param>
internal sealed record SchemaSettings(int? Id = null, string? Name = null, string? Nulls = null)
{
    /// <summary>What a query's results take over from its source: in Protobuf the name of the message.</summary>
    public SchemaSettings InheritedBy(string format, string sourceFormat) => new(Name: format == "PROTOBUF" && sourceFormat == "PROTOBUF" ? Name : null);
}

/// <summary>Where the schema of a topic's keys or values is kept.</summary>
/// <param name="Registry">Null where there is none.</param>
internal sealed record SchemaPlace(ISchemaRegistry? Registry, string Topic, bool IsKey, SchemaSettings Settings)
{
    public string Subject => $"{Topic}-{(IsKey ? "key" : "value")}";

    public string Part => IsKey ? "key" : "value";

    /// <exception cref="SqlException">There is none.</exception>
    public ISchemaRegistry Required(string format) => Registry ?? throw new SqlException($"The format {format} needs a schema registry, and there is none.");

    /// <summary>Statements and serializers are not asynchronous. The registry answers for known schemas at once.</summary>
    public static T Wait<T>(ValueTask<T> answer) => answer.IsCompleted ? answer.Result : answer.AsTask().GetAwaiter().GetResult();
}
