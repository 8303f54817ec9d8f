using System.Text.Json;

namespace Milena.Connectors.Elasticsearch;

/// <summary>Why a server refuses an operation.</summary>
/// <param name="Type">The engines' own name for it, such as <c>mapper_parsing_exception</c>.</param>
internal sealed record ItemError(string Type, string Reason)
{
    /// <summary>Errors caused by the index or alias. Every document would fail, so none must be skipped as malformed.</summary>
    private static readonly string[] OfTargets =
        ["no write index is defined for alias", "only write ops with an op_type of create are allowed in data streams"];

    /// <summary>The given version or a newer one already exists, or the document is being changed concurrently.</summary>
    public bool IsConflict => Type == "version_conflict_engine_exception";

    /// <summary>The document itself is the cause.</summary>
    public bool IsMalformed =>
        Type is "mapper_parsing_exception" or "document_parsing_exception" or "strict_dynamic_mapping_exception"
            or "action_request_validation_exception"
        || (Type == "illegal_argument_exception" && !OfTargets.Any(problem => Reason.StartsWith(problem, StringComparison.Ordinal)));

    public static ItemError Read(JsonElement error)
    {
        var reason = TextOf(error, "reason");
        // The reason why a value is wrong is in the nested cause.
        return new ItemError(
            TextOf(error, "type"),
            error.TryGetProperty("caused_by", out var cause) && cause.ValueKind == JsonValueKind.Object
                ? $"{reason}: {TextOf(cause, "reason")}"
                : reason);
    }

    public override string ToString() => $"{Type}: {Reason}";

    private static string TextOf(JsonElement error, string name) =>
        error.TryGetProperty(name, out var text) && text.ValueKind == JsonValueKind.String ? text.GetString()! : "";
}
