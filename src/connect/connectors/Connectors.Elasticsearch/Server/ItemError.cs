using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Milena.Connectors.Elasticsearch;

/// <summary>Why a server refuses an operation.</summary>
/// <param name="Type">The engines' own name for it, such as <c>mapper_parsing_exception</c>.</param>
internal sealed partial record ItemError(string Type, string Reason)
{
    /// <summary>
    /// Phrases that show that an <c>illegal_argument_exception</c> was caused by the document. The server also uses
    /// that type for a missing pipeline, an alias without a write index, and more.
    /// </summary>
    private static readonly string[] DocumentErrorPhrases =
    [
        "mapper [", "can't merge", "immense term", "limit of mapping depth", "field name", "object field",
        "docvaluesfield", "failed to parse", "cannot parse", "timestamp field", "document timestamp",
        "if _id is specified",
    ];

    /// <summary>Whether a processor of an ingest pipeline has failed on the document.</summary>
    public bool IsFromProcessor { get; private init; }

    /// <summary>
    /// The given version or a newer one already exists, or the document is being changed concurrently.
    /// </summary>
    public bool IsConflict => Type == "version_conflict_engine_exception";

    /// <summary>The document itself is known to be the cause.</summary>
    public bool IsMalformed => Type switch
    {
        // Earlier documents have filled the mapping, so every good document with a new field would be skipped.
        _ when Reason.Contains("Limit of total fields [", StringComparison.Ordinal) => false,

        // A wrong template has this type too, when the server creates the index.
        "mapper_parsing_exception" => !Reason.StartsWith("failed to parse mapping", StringComparison.OrdinalIgnoreCase),
        "document_parsing_exception" or "strict_dynamic_mapping_exception" or "action_request_validation_exception" =>
            true,
        "illegal_argument_exception" => IsFromProcessor
            || DocumentErrorPhrases.Any(words => Reason.Contains(words, StringComparison.OrdinalIgnoreCase)),
        _ => false,
    };

    public static ItemError Read(JsonElement error)
    {
        var reason = GetStringOrEmpty(error, "reason");
        // The reason why a value is wrong is in the nested cause.
        if (error.TryGetProperty("caused_by", out var cause) && cause.ValueKind == JsonValueKind.Object)
        {
            reason = $"{reason}: {GetStringOrEmpty(cause, "reason")}";
        }

        var isFromProcessor = error.TryGetProperty("header", out var header)
            && header.ValueKind == JsonValueKind.Object
            && GetStringOrEmpty(header, "processor_type") is not ("" or "pipeline");
        return new ItemError(GetStringOrEmpty(error, "type"), reason) { IsFromProcessor = isFromProcessor };
    }

    /// <summary>
    /// Detects a conflict with a document whose version is an offset shifted by a cluster failover that this partition
    /// has no record of; see <see cref="PartitionHistory"/>. No record could ever update that document.
    /// </summary>
    /// <returns>The document's version in that case; otherwise null.</returns>
    public long? FindVersionOfUnknownFork(SinkRecord record) =>
        FindStoredVersion(record) is { } version && record.History.LacksForkOf(version) ? version : null;

    /// <returns>The document's version, if it conflicts with the record's offset; otherwise null.</returns>
    public long? FindStoredVersion(SinkRecord record)
    {
        if (!IsConflict)
        {
            return null;
        }

        var match = Versions().Match(Reason);
        if (!match.Success || ParseVersion(match.Groups["given"]) != record.Origin.Offset)
        {
            return null;
        }

        return ParseVersion(match.Groups["current"]);
    }

    public override string ToString() => $"{Type}: {Reason}";

    private static long ParseVersion(Group digits) => long.Parse(digits.ValueSpan, CultureInfo.InvariantCulture);

    /// <summary>Extracts the stored and the submitted version from a version conflict's message.</summary>
    [GeneratedRegex(@"current version \[(?<current>[0-9]{1,18})\][^\[]*\[(?<given>[0-9]{1,18})\]$")]
    private static partial Regex Versions();

    private static string GetStringOrEmpty(JsonElement error, string name) =>
        error.TryGetProperty(name, out var text) && text.ValueKind == JsonValueKind.String ? text.GetString()! : "";
}
