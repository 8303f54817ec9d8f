using System.Text.Json.Serialization;

namespace Milena.Platform;

/// <summary>The JSON serialization of a <see cref="DropReport"/> within the status of a query or task.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(DropReport))]
internal sealed partial class DropJson : JsonSerializerContext
{
    /// <summary>The name of the JSON property that holds the report.</summary>
    public const string Member = "droppedRecords";
}
