using System.IO.Compression;
using System.Text;
using System.Text.Json.Nodes;
using Amazon.S3;
using Amazon.S3.Model;

namespace Milena.Connectors.Tests.S3;

/// <summary>Reads the objects that a sink has written, using an independent S3 client.</summary>
public sealed class TestBucket(AmazonS3Client client, string name, string url) : IDisposable
{
    public string Name => name;

    public string Url => url;

    /// <summary>For requests that a test makes itself.</summary>
    public AmazonS3Client Client => client;

    /// <summary>Lists all object keys in ordinal order.</summary>
    public async Task<IReadOnlyList<string>> KeysAsync()
    {
        var keys = new List<string>();
        var request = new ListObjectsV2Request { BucketName = name };
        do
        {
            var page = await client.ListObjectsV2Async(request);
            keys.AddRange((page.S3Objects ?? []).Select(sObject => sObject.Key));
            request.ContinuationToken = page.NextContinuationToken;
        }
        while (request.ContinuationToken is not null);

        return [.. keys.Order(StringComparer.Ordinal)];
    }

    public async Task<byte[]> ReadAsync(string key)
    {
        using var response = await client.GetObjectAsync(name, key);
        using var bytes = new MemoryStream();
        await response.ResponseStream.CopyToAsync(bytes);
        return bytes.ToArray();
    }

    public async Task<IReadOnlyList<string>> LinesAsync(string key)
    {
        var bytes = await ReadAsync(key);
        if (key.EndsWith(".gz", StringComparison.Ordinal))
        {
            using var packed = new GZipStream(new MemoryStream(bytes), CompressionMode.Decompress);
            using var plain = new MemoryStream();
            await packed.CopyToAsync(plain);
            bytes = plain.ToArray();
        }

        return Encoding.UTF8.GetString(bytes).Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }

    /// <summary>Reads an integer field from every JSON line of every object.</summary>
    public async Task<IReadOnlyList<int>> NumbersAsync(string field = "id")
    {
        var numbers = new List<int>();
        foreach (var key in await KeysAsync())
        {
            numbers.AddRange((await LinesAsync(key)).Select(line => (int)JsonNode.Parse(line)![field]!));
        }

        return numbers;
    }

    public void Dispose() => client.Dispose();
}
