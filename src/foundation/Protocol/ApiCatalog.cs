namespace Milena.Protocol;

/// <summary>One API: its key, and the range of versions that there are codecs for.</summary>
public sealed record ApiInfo(short Key, string Name, short MinVersion, short MaxVersion, short FirstFlexibleVersion);

/// <summary>The APIs by key. The table and the switches over it are generated from the specs.</summary>
public static partial class ApiCatalog
{
    /// <summary>
    /// The first key of the Milena-specific APIs, far above Kafka's keys. They are advertised only to Milena's client.
    /// </summary>
    public const short FirstOwnKey = 1000;

    private static readonly ApiInfo?[] ByKey;

    // A static constructor, because the generated table must exist first, and the order of initialisers across files is
    // undefined.
    static ApiCatalog() => ByKey = IndexByKey();

    public static IReadOnlyList<ApiInfo> All => Table;

    /// <summary>The highest API key plus one, for sizing arrays that are indexed by key.</summary>
    public static int KeyCount => ByKey.Length;

    public static ApiInfo? Find(short apiKey) => apiKey >= 0 && apiKey < ByKey.Length ? ByKey[apiKey] : null;

    /// <summary>
    /// The request header version: 2, which has tagged fields, for a flexible API version; otherwise 1.
    /// </summary>
    public static short RequestHeaderVersion(short apiKey, short version) =>
        IsFlexible(apiKey, version) ? (short)2 : (short)1;

    /// <summary>
    /// The response header version: 1, which has tagged fields, for a flexible API version; otherwise 0. ApiVersions
    /// always uses 0, because the client must parse that response before it knows the broker's versions.
    /// </summary>
    public static short ResponseHeaderVersion(short apiKey, short version) =>
        apiKey != (short)ApiKey.ApiVersions && IsFlexible(apiKey, version) ? (short)1 : (short)0;

    private static bool IsFlexible(short apiKey, short version) => version >= ByKey[apiKey]!.FirstFlexibleVersion;

    private static ApiInfo?[] IndexByKey()
    {
        var byKey = new ApiInfo?[Table.Max(api => api.Key) + 1];
        foreach (var api in Table)
        {
            byKey[api.Key] = api;
        }

        return byKey;
    }
}
