using System.Globalization;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Milena.ObjectStorage;

/// <summary>Objects in a bucket of Google Cloud Storage, by its JSON API.</summary>
public sealed class GcsBucket(GcsSettings settings, GcsSettingNames names) : Bucket(settings)
{
    /// <summary>All parts of an upload but the last are a multiple of this.</summary>
    private const int PartUnit = 256 << 10;

    private const string BinaryMediaType = "application/octet-stream";

    private readonly string _bucket = settings.Bucket;
    private readonly string _server = settings.Url?.TrimEnd('/') ?? "https://storage.googleapis.com";
    private readonly GcsConnection _store = new(settings, names);

    public override string Where => _store.Where;

    private protected override string Root => $"gs://{_bucket}";

    private string ObjectsUrl => $"{_server}/storage/v1/b/{Uri.EscapeDataString(_bucket)}/o";

    private string UploadsUrl => $"{_server}/upload/storage/v1/b/{Uri.EscapeDataString(_bucket)}/o";

    internal override async Task PutWholeAsync(
        string key,
        ArraySegment<byte> bytes,
        IReadOnlyDictionary<string, string> metadata,
        Condition? condition,
        CancellationToken cancellation)
    {
        var url = $"{UploadsUrl}?uploadType=multipart";
        if (condition is not null)
        {
            // Generation 0 stands for no object.
            url += $"&ifGenerationMatch={Uri.EscapeDataString(condition.Tag ?? "0")}";
        }

        var resource = CreateResource(key, metadata);
        resource["md5Hash"] = Convert.ToBase64String(MD5.HashData(bytes));
        using var response = await _store.RequestAsync(
            () => new HttpRequestMessage(HttpMethod.Post, url)
            {
                Content = new MultipartContent("related") { CreateContent(resource), CreateContent(bytes) },
            },
            bytes.Count,
            cancellation).ConfigureAwait(false);
    }

    internal override async Task<IPartWriter> BeginPartsAsync(
        string key, IReadOnlyDictionary<string, string> metadata, CancellationToken cancellation)
    {
        var resource = CreateResource(key, metadata);
        resource["contentType"] = BinaryMediaType;
        using var response = await _store.RequestAsync(
            () => new HttpRequestMessage(HttpMethod.Post, $"{UploadsUrl}?uploadType=resumable")
            {
                Content = CreateContent(resource),
            },
            bytes: 0,
            cancellation)
            .ConfigureAwait(false);
        // Use only the query, which identifies the upload, so that the token is sent only to the configured server.
        if (response.Headers.Location is not { IsAbsoluteUri: true } session)
        {
            throw CreateProtocolError("names no address for an upload");
        }

        return new Resumable(_store, UploadsUrl + session.Query);
    }

    private protected override int FitPart(int bytes) => bytes / PartUnit * PartUnit;

    private protected override async Task<Download> GetAsync(
        string key, (long First, long Last)? range, CancellationToken cancellation)
    {
        var response = await _store.RequestAsync(
            () => new HttpRequestMessage(HttpMethod.Get, $"{ObjectsUrl}/{Uri.EscapeDataString(key)}?alt=media")
            {
                Headers = { Range = range is { } bounds ? new RangeHeaderValue(bounds.First, bounds.Last) : null }
            },
            HttpCompletionOption.ResponseHeadersRead,
            bytes: 0,
            cancellation).ConfigureAwait(false);
        // Verify the start position, because Google ignores Range when it decompresses an object during the download.
        if (!response.Headers.TryGetValues("x-goog-generation", out var generation)
            || (response.Content.Headers.ContentRange?.From ?? 0) != (range?.First ?? 0))
        {
            response.Dispose();
            throw CreateProtocolError(
                $"gives the object {key} without its generation, or other bytes than those asked for");
        }

        var body = await response.Content.ReadAsStreamAsync(cancellation).ConfigureAwait(false);
        return new Download(body, response.Content.Headers.ContentLength ?? 0, generation.First(), response);
    }

    private protected override async Task<IReadOnlyDictionary<string, string>> ReadMetadataAsync(
        string key, Download download, CancellationToken cancellation)
    {
        var generation = Uri.EscapeDataString(download.Tag);
        var url = $"{ObjectsUrl}/{Uri.EscapeDataString(key)}?generation={generation}&fields=metadata";
        using var response = await _store.RequestAsync(
            () => new HttpRequestMessage(HttpMethod.Get, url), bytes: 0, cancellation).ConfigureAwait(false);
        try
        {
            var json = await response.Content.ReadAsStringAsync(cancellation).ConfigureAwait(false);
            return JsonSerializer.Deserialize<Resource>(json, JsonSerializerOptions.Web)?.Metadata ?? [];
        }
        catch (JsonException)
        {
            throw CreateProtocolError($"gives no metadata of the object {key}");
        }
    }

    private protected override async Task<(IEnumerable<ListedObject> Objects, string? Next)> ListPageAsync(
        string prefix, string? token, int max, CancellationToken cancellation)
    {
        var url = $"{ObjectsUrl}?prefix={Uri.EscapeDataString(prefix)}&maxResults={max}&fields=nextPageToken,items(name,size,timeCreated)";
        if (token is not null)
        {
            url += $"&pageToken={Uri.EscapeDataString(token)}";
        }

        using var response = await _store.RequestAsync(
            () => new HttpRequestMessage(HttpMethod.Get, url), bytes: 0, cancellation).ConfigureAwait(false);
        try
        {
            var json = await response.Content.ReadAsStringAsync(cancellation).ConfigureAwait(false);
            var page = JsonSerializer.Deserialize<Page>(json, JsonSerializerOptions.Web);
            var items = page?.Items ?? [];
            var objects = items.Select(item => new ListedObject(item.Name, item.Size) { Written = item.TimeCreated });
            return (objects, page?.NextPageToken);
        }
        catch (JsonException)
        {
            throw CreateProtocolError("gives no list of objects");
        }
    }

    private protected override async Task RemoveAsync(string key, CancellationToken cancellation)
    {
        using var response = await _store.RequestAsync(
            () => new HttpRequestMessage(HttpMethod.Delete, $"{ObjectsUrl}/{Uri.EscapeDataString(key)}"),
            bytes: 0,
            cancellation).ConfigureAwait(false);
    }

    private protected override void Close() => _store.Dispose();

    private static JsonObject CreateResource(string key, IReadOnlyDictionary<string, string> metadata)
    {
        var resource = new JsonObject { ["name"] = key };
        if (metadata.Count > 0)
        {
            resource["metadata"] = JsonSerializer.SerializeToNode(metadata);
        }

        return resource;
    }

    private static StringContent CreateContent(JsonObject json) =>
        new(json.ToJsonString(), Encoding.UTF8, "application/json");

    private static ByteArrayContent CreateContent(ArraySegment<byte> bytes) =>
        new(bytes.Array!, bytes.Offset, bytes.Count)
        {
            Headers = { ContentType = new MediaTypeHeaderValue(BinaryMediaType) },
        };

    private StoreException CreateProtocolError(string problem) =>
        new($"{Where} {problem}. It does not respond like Google Cloud Storage.", isTemporary: false, null);

    private sealed record Page(List<Item>? Items, string? NextPageToken);

    private sealed record Resource(Dictionary<string, string>? Metadata);

    private sealed record Item(string Name, long Size, DateTimeOffset TimeCreated);

    /// <summary>A resumable upload. The store ignores bytes that it has already, so a part can be sent again.</summary>
    private sealed class Resumable(GcsConnection store, string session) : IPartWriter
    {
        /// <summary>How Google confirms that an upload is aborted.</summary>
        private const int AbortedStatus = 499;

        private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.MD5);
        private long _sentBytes;

        public Task AddAsync(ArraySegment<byte> part, CancellationToken cancellation)
        {
            _hash.AppendData(part);
            return SendAsync(part, md5: null, cancellation);
        }

        public async Task CompleteAsync(ArraySegment<byte> last, CancellationToken cancellation)
        {
            _hash.AppendData(last);
            await SendAsync(last, Convert.ToBase64String(_hash.GetHashAndReset()), cancellation).ConfigureAwait(false);
            _hash.Dispose();
        }

        public async Task AbortAsync(CancellationToken cancellation)
        {
            _hash.Dispose();
            try
            {
                using var response = await store.RequestAsync(
                    () => new HttpRequestMessage(HttpMethod.Delete, session), bytes: 0, cancellation)
                    .ConfigureAwait(false);
            }
            catch (StoreException e) when ((int)e.Status == AbortedStatus)
            {
                // This status means success.
            }
        }

        /// <summary>The bytes that the store has kept, from the header <c>Range: bytes=0-42</c>.</summary>
        private static long ReadPersistedBytes(HttpResponseMessage response)
        {
            if (!response.Headers.NonValidated.TryGetValues("Range", out var range))
            {
                return 0;
            }

            var rangeEnd = range.ToString().Split('-')[^1];
            return long.TryParse(rangeEnd, CultureInfo.InvariantCulture, out var last) ? last + 1 : 0;
        }

        /// <param name="md5">The hash of the whole object for its last part; null for other parts.</param>
        private async Task SendAsync(ArraySegment<byte> part, string? md5, CancellationToken cancellation)
        {
            var end = _sentBytes + part.Count;
            // The store may persist only the beginning of a request. Send the remainder again until all is persisted.
            while (_sentBytes < end)
            {
                var rest = part[^(int)(end - _sentBytes)..];
                using var response = await store.RequestAsync(
                    () => CreatePartRequest(rest, md5), rest.Count, cancellation).ConfigureAwait(false);
                var isComplete = response.StatusCode != GcsConnection.Incomplete;
                var persistedBytes = isComplete ? end : ReadPersistedBytes(response);
                var shouldBeComplete = md5 is not null && persistedBytes == end;
                if (persistedBytes <= _sentBytes || persistedBytes > end || isComplete != shouldBeComplete)
                {
                    throw new StoreException(
                        $"{store.Where} has not kept a part of an object.", isTemporary: true, null);
                }

                _sentBytes = persistedBytes;
            }
        }

        private HttpRequestMessage CreatePartRequest(ArraySegment<byte> bytes, string? md5)
        {
            var request = new HttpRequestMessage(HttpMethod.Put, session) { Content = CreateContent(bytes) };
            var last = _sentBytes + bytes.Count - 1;
            request.Content.Headers.ContentRange = md5 is null
                ? new(_sentBytes, last)
                : new(_sentBytes, last, last + 1);
            if (md5 is not null)
            {
                request.Headers.Add("X-Goog-Hash", $"md5={md5}");
            }

            return request;
        }
    }
}
