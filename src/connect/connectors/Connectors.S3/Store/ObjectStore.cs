using Microsoft.Extensions.Logging;
using Milena.ObjectStorage;

namespace Milena.Connectors.S3;

/// <summary>The bucket that the connector's settings describe. Thread-safe.</summary>
internal sealed partial class ObjectStore(ConfigValues config, StoreKind kind, ILogger log) : IDisposable
{
    private readonly int _partBytes = config.GetInt(kind.PartSize);

    /// <summary>Set when the store or the credentials do not allow listing incomplete uploads.</summary>
    private volatile bool _cannotList;

    public Bucket Bucket { get; } = kind.Open(config);

    /// <summary>Names the bucket and its store, capitalized for the start of a message.</summary>
    public string DisplayName => Capitalize(Bucket.Where);

    public static string Capitalize(string text) => $"{char.ToUpperInvariant(text[0])}{text[1..]}";

    public ObjectUpload Upload(string key, long expectedBytes, IReadOnlyDictionary<string, string> metadata) =>
        Bucket.Upload(key, _partBytes, expectedBytes, metadata);

    /// <summary>
    /// Aborts the incomplete multipart uploads that a crash left for an object, if the store can list them.
    /// </summary>
    /// <exception cref="StoreException">The store is unavailable or overloaded.</exception>
    public async Task AbortIncompleteUploadsAsync(string key, CancellationToken cancellation)
    {
        if (_cannotList)
        {
            return;
        }

        try
        {
            await Bucket.AbortUploadsAsync(key, cancellation);
        }
        catch (IOException e) when (e is not StoreException { IsTemporary: true })
        {
            _cannotList = true;
            KeepsParts(log, Capitalize(e.Message));
        }
    }

    public void Dispose() => Bucket.Dispose();

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Parts of objects that were sent before a crash stay in the store, because it does not list them. "
            + "A lifecycle rule can remove them. {Reason}")]
    private static partial void KeepsParts(ILogger log, string reason);
}
