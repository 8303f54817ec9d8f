using System.IO.Compression;
using Milena.ObjectStorage;

namespace Milena.Connectors.S3;

/// <summary>The content of an object that is a plain concatenation of values.</summary>
internal abstract class StreamContent(StreamCompression compression) : ObjectContent
{
    public override async Task WriteAsync(
        StagedBytes waiting, int count, ObjectUpload to, CancellationToken cancellation)
    {
        await using var source = waiting.OpenRead();
        if (compression.Level is not { } level)
        {
            await source.CopyToAsync(to, StagingArea.BlockBytes, cancellation);
            return;
        }

        await using var gzip =
            new GZipStream(to, new ZLibCompressionOptions { CompressionLevel = level }, leaveOpen: true);
        await source.CopyToAsync(gzip, StagingArea.BlockBytes, cancellation);
    }
}

/// <param name="Level">The gzip level; null for no compression.</param>
internal readonly record struct StreamCompression(int? Level)
{
    private const int DefaultLevel = 6;

    public string Extension => Level is null ? "" : ".gz";

    public static StreamCompression From(ConfigValues config, StoreKind kind)
    {
        var level = config.GetInt(kind.CompressionLevel);
        var isGzip = config.GetString(kind.Compression).Equals("gzip", StringComparison.OrdinalIgnoreCase);
        var gzipLevel = level < 0 ? DefaultLevel : level;
        return new StreamCompression(isGzip ? gzipLevel : null);
    }
}
