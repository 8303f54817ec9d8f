using System.Buffers;
using System.Globalization;
using System.Text;
using Microsoft.AspNetCore.Http;
using Milena.Model;
using Milena.Platform;
using Milena.RestProxy.V3.Consuming;
using Milena.RestProxy.V3.Documentation;
using Milena.RestProxy.V3.Producing;

namespace Milena.RestProxy.V3.Keys;

/// <summary>
/// Reads and appends the records of one key, in topics with a key index. The key's version is the entity tag, on
/// request with its log.
/// </summary>
internal sealed class KeyEndpoints(Upstream upstream)
{
    private const string Path = "/topics/{topic_name}/records:by-key";
    private const string From = "from";
    private const string Latest = "latest";
    private const string Limit = "limit";
    private const string WithLog = "with_log";
    private const int DefaultLimit = 500;
    private const int MaxLimit = 10_000;

    private static readonly QueryParameter IfMatch =
        new("If-Match", "The ETag that the key must have, or its version in quotes. Otherwise the status is 412.");

    private static readonly QueryParameter[] CommonParameters =
    [
        .. KeyParameter.Parameters,
        new(WithLog, "Whether the ETag names the log, so that If-Match notices a restored topic.", "boolean"),
    ];

    private static readonly QueryParameter[] ReadParameters =
    [
        .. CommonParameters,
        new(From, $"The lowest version to return, or {Latest} for only the last record. Left out: 0."),
        new(Limit, $"The most records, up to {MaxLimit}. Left out: {DefaultLimit}. With 0, only the version is read.", "integer"),
        new(ReadRequest.ValueFormatName, "AUTO, BINARY, JSON, STRING, AVRO, JSONSCHEMA or PROTOBUF."),
    ];

    public void Map(ClusterRoutes routes)
    {
        routes.Get(
            Path,
            ReadKeyRecordsAsync,
            new RouteDoc(
                "Reads a key's version and records through the key index. The next page begins at next_version.")
            {
                Query = ReadParameters,
                Headers =
                [
                    IfMatch,
                    new("If-None-Match", "Versions in quotes. If the key has one of them, the status is 304."),
                ],
                Response = typeof(KeyRecordsData),
            });
        routes.Post(
            Path,
            AppendKeyRecordsAsync,
            new RouteDoc(
                "Appends a record or an array of records to a key, all or none, if it has the expected version.")
            {
                Query = CommonParameters,
                Headers =
                [
                    IfMatch,
                    new("If-None-Match", "With *, the key must have no record."),
                    new(
                        Preconditions.IdempotencyKey,
                        "If the key has an append with this id, its version is returned and nothing is appended. "
                            + "With other values, the status is 422."),
                ],
                Body = typeof(ProduceRecordRequest),
                Response = typeof(KeyVersionData),
            });
    }

    private async Task ReadKeyRecordsAsync(ClusterRequest request)
    {
        ReadRequest.RejectUnknownParameters(request, ReadParameters);
        var withLog = request.GetQueryFlag(WithLog);
        var http = request.Http;
        var expectedVersion = Preconditions.ParseIfMatch(http.Request);
        var codecs = await upstream.GetCodecsAsync(http);
        var valueFormat = ReadRequest.ParseFormat(
            ReadRequest.ValueFormatName, request.GetQueryValue(ReadRequest.ValueFormatName));
        var recordWriter = new RecordText(
            codecs, await upstream.GetSchemasAsync(http), KeyParameter.GetKeyFormat(request), valueFormat);
        var page = await ReadPageAsync(request, await KeyParameter.ReadAsync(request, codecs));
        SetEntityTag(http.Response, page.Tag, withLog);
        http.Response.Headers.CacheControl = "no-cache";
        if (expectedVersion is { } expected && !expected.Matches(page.Tag))
        {
            var actual = expected.HasLog ? page.Tag : new KeyTag(page.Version);
            await RespondConflictAsync(
                request, $"The key has version {actual}, and If-Match names {expected}.", page.Version);
        }
        else if (Preconditions.IsUnchanged(http.Request, page.Tag))
        {
            http.Response.StatusCode = StatusCodes.Status304NotModified;
        }
        else
        {
            await RespondPageAsync(request, page, recordWriter);
        }
    }

    private async Task AppendKeyRecordsAsync(ClusterRequest request)
    {
        ReadRequest.RejectUnknownParameters(request, CommonParameters);
        var withLog = request.GetQueryFlag(WithLog);
        var expectedVersion = Preconditions.GetExpectedVersion(request.Http.Request);
        var id = Preconditions.GetAppendId(request.Http.Request);
        var codecs = await upstream.GetCodecsAsync(request.Http);
        var key = await KeyParameter.ReadAsync(request, codecs);
        var records = await AppendBody.ReadAsync(request, codecs);
        try
        {
            var tag = await request.Client.Keys.AppendTaggedAsync(
                request.Topic, key, expectedVersion, records, appendId: id, cancellation: request.Cancellation);
            SetEntityTag(request.Http.Response, tag, withLog);
            await request.RespondAsync(new KeyVersionData(tag.Version), V3Json.Relaxed.KeyVersionData);
        }
        catch (VersionConflictException e)
        {
            SetEntityTag(request.Http.Response, e.ActualTag, withLog);
            await RespondConflictAsync(request, e.Message, e.ActualVersion);
        }
        catch (AppendIdConflictException e)
        {
            throw new RejectedException(StatusCodes.Status422UnprocessableEntity, e.Message, e);
        }
    }

    /// <summary>By default, the tag is a number in quotes, with which programs may calculate.</summary>
    private static void SetEntityTag(HttpResponse response, KeyTag tag, bool withLog) =>
        response.Headers.ETag = Preconditions.FormatEntityTag(withLog ? tag : new KeyTag(tag.Version));

    private static Task<KeyPage<byte[], byte[]>> ReadPageAsync(ClusterRequest request, byte[] key)
    {
        var limit = request.GetQueryValue(Limit) is { } count
            ? (int)ReadRequest.ParseNumber(Limit, count, MaxLimit)
            : DefaultLimit;
        var from = request.GetQueryValue(From) ?? "0";
        var keys = request.Client.Keys;
        if (from == Latest && limit > 0)
        {
            return keys.ReadLatestAsync<byte[], byte[]>(request.Topic, key, cancellation: request.Cancellation);
        }

        long version = 0;
        if (from != Latest && !long.TryParse(from, NumberStyles.None, CultureInfo.InvariantCulture, out version))
        {
            throw V3Errors.BadRequest($"{From}={from} is neither a version from 0 on nor {Latest}.");
        }

        return keys.ReadPageAsync<byte[], byte[]>(
            request.Topic, key, version, limit, cancellation: request.Cancellation);
    }

    private static async Task RespondPageAsync(
        ClusterRequest request, KeyPage<byte[], byte[]> page, RecordText recordWriter)
    {
        using var reservation = RequestMemory.Of(request.Http).Budget.Open("The response");
        var json = new ArrayBufferWriter<byte>();
        WriteJsonFragment($"{{\"version\":{page.Version},\"records\":[");
        var count = 0;
        while (count < page.Records.Count)
        {
            if (count > 0)
            {
                // The JSON can be many times larger than the records, so the response may hold only a part of the page.
                var isFull = ConsumeEndpoints.ChargeBufferAndCheckFull(json, reservation);
                if (isFull)
                {
                    break;
                }

                json.Write(","u8);
            }

            await recordWriter.WriteAsync(page.Records[count], json, request.Cancellation);
            count++;
        }

        var nextVersion = count < page.Records.Count ? page.Records[count].Offset : page.NextVersion;
        WriteJsonFragment($"],\"next_version\":{(object?)nextVersion ?? "null"}}}");
        await request.Http.WriteAsync(json.WrittenMemory);

        void WriteJsonFragment(FormattableString part) =>
            Encoding.UTF8.GetBytes(FormattableString.Invariant(part), json);
    }

    private static Task RespondConflictAsync(ClusterRequest request, string message, long version) =>
        request.RespondAsync(
            new VersionConflictData(StatusCodes.Status412PreconditionFailed, message, version),
            V3Json.Relaxed.VersionConflictData,
            StatusCodes.Status412PreconditionFailed);
}
