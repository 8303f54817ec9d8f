using System.Buffers.Text;
using System.Globalization;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.WebUtilities;
using Milena.Connectors.Tests.Http;

namespace Milena.Connectors.Tests.S3;

/// <summary>
/// One bucket of Google Cloud Storage's JSON API, written from its documentation. It checks tokens, checksums and part
/// sizes.
/// </summary>
internal sealed class GcsMock
{
    public const string Bucket = "lake";

    private const int PartUnit = 256 << 10;

    /// <summary>In the future, so that no object seems older than the records in it.</summary>
    private static readonly DateTimeOffset StartTime = new(2100, 5, 1, 12, 0, 0, TimeSpan.Zero);
    private static readonly RSA Key = RSA.Create(2048);

    private readonly SortedDictionary<string, (byte[] Bytes, long Generation)> _objects = new(StringComparer.Ordinal);
    private readonly Dictionary<string, JsonNode?> _metadata = [];
    private readonly Dictionary<string, JsonNode?> _uploadMetadata = [];
    private long _generation;

    public static string KeyJson { get; } = JsonSerializer.Serialize(
        new
        {
            type = "service_account",
            client_email = "test@example.invalid",
            private_key_id = "1",
            private_key = Key.ExportPkcs8PrivateKeyPem(),
        });

    public Dictionary<string, (string Name, MemoryStream Bytes)> Uploads { get; } = [];

    /// <summary>The maximum number of bytes persisted per part. GCS may persist fewer bytes than it receives.</summary>
    public int MaxKept { get; set; } = int.MaxValue;

    /// <summary>Whether to ignore write preconditions, as some S3-compatible stores do.</summary>
    public bool IgnoresConditions { get; set; }

    /// <summary>Whether to store objects without their metadata, as if another sink had written them.</summary>
    public bool DropsMetadata { get; set; }

    /// <summary>Sees each request after it has been carried out, and may replace its response.</summary>
    public Func<TestRequest, TestResponse?> AfterRequest { get; set; } = _ => null;

    public static TestResponse Error(int status, string message) =>
        new(JsonSerializer.Serialize(new { error = new { code = status, message } }), status);

    public List<byte[]> ReadObjects()
    {
        lock (_objects)
        {
            return [.. _objects.Values.Select(stored => stored.Bytes)];
        }
    }

    public async Task<TestResponse> RespondAsync(TestRequest request)
    {
        var parts = request.Query("uploadType") == "multipart" ? await ReadPartsAsync(request) : [];
        lock (_objects)
        {
            var response = request.Path.Split('?')[0].Replace("/upload/", "/", StringComparison.Ordinal)
                .Split('/', 7) switch
            {
                _ when !IsSigned(request) => Error(401, "Invalid Credentials"),
                ["", "storage", "v1", "b", not Bucket, ..] => Error(404, "The specified bucket does not exist."),
                [.., "o"] when request.Query("upload_id") is { } id => ContinueUpload(id, request),
                [.., "o"] when request.Method == "GET" => List(request),
                [.., "o"] when parts is [var about, var bytes] && JsonNode.Parse(about) is { } json =>
                    Store(
                        (string)json["name"]!,
                        bytes,
                        json["metadata"],
                        (string?)json["md5Hash"],
                        request.Query("ifGenerationMatch")),
                [.., "o"] => BeginUpload(request),
                [.., "o", _] =>
                    GetOrDeleteObject(Uri.UnescapeDataString(request.Target.Split('?')[0].Split('/')[^1]), request),
                _ => Error(400, "No such request."),
            };
            return AfterRequest(request) ?? response;
        }
    }

    private static bool IsSigned(TestRequest request)
    {
        lock (Key)
        {
            return request.Headers.GetValueOrDefault("Authorization")?.Split(' ', '.')
                is ["Bearer", var head, var claims, var signature]
                && (string?)JsonNode.Parse(Base64Url.DecodeFromChars(claims))!["scope"]
                    == "https://www.googleapis.com/auth/devstorage.read_write"
                && Key.VerifyData(
                    Encoding.ASCII.GetBytes($"{head}.{claims}"),
                    Base64Url.DecodeFromChars(signature),
                    HashAlgorithmName.SHA256,
                    RSASignaturePadding.Pkcs1);
        }
    }

    private static async Task<List<byte[]>> ReadPartsAsync(TestRequest request)
    {
        var boundary =
            MediaTypeHeaderValue.Parse(request.Headers["Content-Type"]).Parameters.Single(
                parameter => parameter.Name == "boundary").Value!;
        var reader = new MultipartReader(boundary.Trim('"'), new MemoryStream(request.Bytes));
        var parts = new List<byte[]>();
        while (await reader.ReadNextSectionAsync() is { } section)
        {
            using var bytes = new MemoryStream();
            await section.Body.CopyToAsync(bytes);
            parts.Add(bytes.ToArray());
        }

        return parts;
    }

    private TestResponse Store(string name, byte[] bytes, JsonNode? metadata, string? md5, string? condition)
    {
        if (md5 != Convert.ToBase64String(MD5.HashData(bytes)))
        {
            return Error(400, "Provided MD5 hash doesn't match calculated MD5 hash.");
        }

        if (!IgnoresConditions
            && condition is not null
            && condition != $"{_objects.GetValueOrDefault(name).Generation}")
        {
            return Error(412, "At least one of the pre-conditions you specified did not hold.");
        }

        _objects[name] = (bytes, ++_generation);
        _metadata[name] = DropsMetadata ? null : metadata;
        return new TestResponse("{}");
    }

    private TestResponse BeginUpload(TestRequest request)
    {
        var id = Guid.NewGuid().ToString("N");
        var json = JsonNode.Parse(request.Body)!;
        Uploads[id] = ((string)json["name"]!, new MemoryStream());
        _uploadMetadata[id] = json["metadata"];
        return new TestResponse(
            "", 200, null, ("Location", $"http://{request.Headers["Host"]}{request.Path}&upload_id={id}"));
    }

    private TestResponse ContinueUpload(string id, TestRequest request)
    {
        if (request.Method == "DELETE")
        {
            return Error(Uploads.Remove(id) ? 499 : 404, "Client Closed Request");
        }

        var range = ContentRangeHeaderValue.Parse(request.Headers["Content-Range"]);
        var (name, kept) = Uploads[id];
        if (range.From > kept.Length || range.To - range.From + 1 != request.Bytes.Length
            || (!range.HasLength && request.Bytes.Length % PartUnit != 0))
        {
            return Error(400, "Invalid request.");
        }

        var fresh = request.Bytes.AsSpan((int)(kept.Length - range.From!.Value));
        kept.Write(fresh[..Math.Min(fresh.Length, MaxKept)]);
        if (kept.Length != range.Length)
        {
            return new TestResponse("", 308, null, ("Range", $"bytes=0-{kept.Length - 1}"));
        }

        Uploads.Remove(id);
        return Store(name, kept.ToArray(), _uploadMetadata[id], request.Headers["X-Goog-Hash"]["md5=".Length..], null);
    }

    private TestResponse List(TestRequest request)
    {
        var max = int.Parse(request.Query("maxResults")!, CultureInfo.InvariantCulture);
        var page = _objects
            .Where(pair => pair.Key.StartsWith(request.Query("prefix") ?? "", StringComparison.Ordinal)
                && string.CompareOrdinal(pair.Key, request.Query("pageToken")) > 0)
            // The mock's clock advances by one second per stored object.
            .Select(
                pair => new
                {
                    name = pair.Key,
                    size = $"{pair.Value.Bytes.Length}",
                    timeCreated = StartTime.AddSeconds(pair.Value.Generation),
                })
            .Take(max)
            .ToList();
        if (page.Count == 0)
        {
            return new TestResponse("{}");
        }

        var nextPageToken = page.Count == max ? page[^1].name : null;
        return new TestResponse(JsonSerializer.Serialize(new { items = page, nextPageToken }));
    }

    private TestResponse GetOrDeleteObject(string name, TestRequest request)
    {
        var exists = _objects.TryGetValue(name, out var found);
        var isReplaced = request.Query("generation") is { } wanted && wanted != $"{found.Generation}";
        if (!exists || isReplaced)
        {
            return request.Method == "GET"
                ? new TestResponse($"No such object: {Bucket}/{name}", 404)
                : Error(404, $"No such object: {Bucket}/{name}");
        }

        if (request.Method == "DELETE")
        {
            _objects.Remove(name);
            return new TestResponse("", 204);
        }

        if (request.Query("alt") != "media")
        {
            return new TestResponse(JsonSerializer.Serialize(new { metadata = _metadata[name] }));
        }

        var bytes = found.Bytes;
        var generation = ("x-goog-generation", $"{found.Generation}");
        if (!request.Headers.TryGetValue("Range", out var text))
        {
            return new TestResponse(bytes, 200, null, generation);
        }

        var range = RangeHeaderValue.Parse(text).Ranges.Single();
        var first = (int)range.From!.Value;
        var last = (int)Math.Min(range.To!.Value, bytes.Length - 1);
        return first >= bytes.Length
            ? new TestResponse("Request range not satisfiable", 416)
            : new TestResponse(
                bytes[first..(last + 1)],
                206,
                null,
                generation,
                ("Content-Range", $"bytes {first}-{last}/{bytes.Length}"));
    }
}
