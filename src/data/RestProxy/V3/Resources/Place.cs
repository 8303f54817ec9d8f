using Microsoft.AspNetCore.Http;

namespace Milena.RestProxy.V3.Resources;

/// <summary>A resource's URL and its resource name, such as <c>crn:///kafka=a/topic=b</c>.</summary>
internal readonly record struct Place(string Url, string Name)
{
    public Metadata Metadata => new(Url, Name);

    public Link Link => new(Url);

    /// <summary>The collection of clusters, under the host name that the client used.</summary>
    public static Place Clusters(HttpRequest request) =>
        new($"{request.Scheme}://{request.Host}/v3/clusters", "crn://");

    /// <summary>An item of a collection, such as a topic: <c>.../topics/orders</c>.</summary>
    /// <param name="collection">
    /// The collection's segment of the URL path, such as <c>topics</c>; null if this place is the collection.
    /// </param>
    /// <param name="kind">The item's kind in the resource name, such as <c>topic</c>.</param>
    public Place AppendItem(string? collection, string kind, object id)
    {
        var collectionPath = collection is null ? "" : $"/{collection}";
        var escapedId = Uri.EscapeDataString($"{id}");
        return new Place($"{Url}{collectionPath}/{escapedId}", $"{Name}/{kind}={id}");
    }

    /// <summary>A single sub-resource or a collection: <c>.../topics</c>.</summary>
    public Place AppendPath(string path) => new($"{Url}/{path}", $"{Name}/{path}");
}
