using System.Text.Json.Serialization;
using Milena.Model;

namespace Milena.Platform;

/// <summary>Reads and writes reports as statuses have them.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(DropReport))]
internal sealed partial class DropJson : JsonSerializerContext
{
    /// <summary>The member of a status that has the report.</summary>
    public const string Member = "droppedRecords";
}
