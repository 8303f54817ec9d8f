using System.Text.Json.Serialization;

namespace Milena.RestProxy.V3.Resources;

/// <summary>The URL and name of a resource.</summary>
/// <param name="ResourceName">Null for an ACL, which has no name.</param>
internal sealed record Metadata(
    string Self, [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? ResourceName);

/// <summary>The URL of a related resource.</summary>
internal sealed record Link(string Related);

/// <param name="Next">The URL of the next page. Always null, because collections have one page.</param>
internal sealed record CollectionMetadata(string Self, string? Next);

/// <summary>Resources of one kind.</summary>
internal sealed record Collection<T>(string Kind, CollectionMetadata Metadata, IReadOnlyList<T> Data)
{
    /// <param name="kind">The kind of a single item.</param>
    public static Collection<T> Of(string kind, Place place, IEnumerable<T> data) =>
        new($"{kind}List", new CollectionMetadata(place.Url, Next: null), [.. data]);
}
