using System.Globalization;
using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Records;

/// <inheritdoc cref="KeyPage{TKey, TValue}"/>
public sealed record ShownKeyPage(IReadOnlyList<ShownRecord> Records, long Version, long? NextVersion);

/// <summary>
/// Reads and appends the records of single keys, in topics with a key index. Safe for several threads.
/// </summary>
/// <remarks>
/// Looking up a masked key throws a <see cref="ClientException"/>. Otherwise a user could guess a masked key and
/// confirm the guess from its version.
/// </remarks>
public sealed class KeyAccess
{
    private readonly KeyClient _keys;
    private readonly RecordDecoder _decoder;

    internal KeyAccess(KeyClient keys, RecordDecoder decoder)
    {
        _keys = keys;
        _decoder = decoder;
    }

    /// <summary>Parses an expected version: a number, <c>none</c> or <c>any</c>.</summary>
    /// <exception cref="FormatException">The text is none of these.</exception>
    public static long ParseExpected(string text) => text.Trim() switch
    {
        "any" => KeyVersion.Any,
        "none" or "-1" => KeyVersion.None,
        var number when long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var version) =>
            version,
        _ => throw new FormatException(
            $"'{text}' is no version: give a number, none for a key without records, or any."),
    };

    /// <summary>Checks for a key index by attempting a read, so that only the Read permission is needed.</summary>
    public async Task<bool> HasIndexAsync(string topic, CancellationToken cancellation = default)
    {
        try
        {
            await _keys.ReadPageAsync<byte[], byte[]>(topic, [], maxRecords: 0, cancellation: cancellation)
                .ConfigureAwait(false);
            return true;
        }
        catch (ClientException e) when (e.Code is ErrorCode.InvalidConfig or ErrorCode.UnsupportedVersion)
        {
            return false;
        }
    }

    /// <summary>Reads a key's version and a page of its committed records.</summary>
    /// <param name="query">
    /// Supplies the topic, the formats and the size limits. Its start position and filters are ignored.
    /// </param>
    /// <param name="fromVersion">Null for only the latest record.</param>
    public async Task<ShownKeyPage> ReadAsync(
        RecordQuery query, byte[] key, long? fromVersion, CancellationToken cancellation = default)
    {
        await ThrowIfMaskedAsync(query.Topic, key, cancellation).ConfigureAwait(false);
        var page = fromVersion is { } from
            ? await _keys.ReadPageAsync<byte[], byte[]>(
                query.Topic, key, from, query.MaxRecords, cancellation: cancellation).ConfigureAwait(false)
            : await _keys.ReadLatestAsync<byte[], byte[]>(query.Topic, key, cancellation: cancellation)
                .ConfigureAwait(false);
        var records = new List<ShownRecord>(page.Records.Count);
        foreach (var record in page.Records)
        {
            var decoded = await _decoder.DecodeAsync(
                new RawRecord(record), query.KeyFormat, query.ValueFormat, cancellation).ConfigureAwait(false);
            records.Add(decoded.Truncate(query.MaxText));
        }

        return new ShownKeyPage(records, page.Version, page.NextVersion);
    }

    /// <summary>Appends records, all or none, if the key has the expected version.</summary>
    /// <returns>The key's new version.</returns>
    /// <exception cref="VersionConflictException">The key has another version.</exception>
    public async Task<long> AppendAsync(
        string topic,
        byte[] key,
        long expectedVersion,
        IReadOnlyList<KeyRecord<byte[]>> records,
        string? appendId = null,
        CancellationToken cancellation = default)
    {
        var tag = await AppendTaggedAsync(topic, key, new KeyTag(expectedVersion), records, appendId, cancellation)
            .ConfigureAwait(false);
        return tag.Version;
    }

    /// <summary>As <see cref="ParseExpected"/>, and also takes a version with its log.</summary>
    internal static KeyTag ParseExpectedTag(string text) =>
        KeyTag.TryParse(text.Trim(), out var tag) ? tag : new KeyTag(ParseExpected(text));

    internal async Task<KeyTag> ReadTagAsync(string topic, byte[] key, CancellationToken cancellation)
    {
        await ThrowIfMaskedAsync(topic, key, cancellation).ConfigureAwait(false);
        var page = await _keys.ReadPageAsync<byte[], byte[]>(topic, key, maxRecords: 0, cancellation: cancellation)
            .ConfigureAwait(false);
        return page.Tag;
    }

    internal async Task<KeyTag> AppendTaggedAsync(
        string topic,
        byte[] key,
        KeyTag expected,
        IReadOnlyList<KeyRecord<byte[]>> records,
        string? appendId,
        CancellationToken cancellation)
    {
        if (expected.Version != KeyVersion.Any)
        {
            await ThrowIfMaskedAsync(topic, key, cancellation).ConfigureAwait(false);
        }

        return await _keys.AppendTaggedAsync(
            topic, key, expected, records, appendId: appendId, cancellation: cancellation)
            .ConfigureAwait(false);
    }

    private async Task ThrowIfMaskedAsync(string topic, byte[] key, CancellationToken cancellation)
    {
        if (await _decoder.MasksKeyAsync(topic, key, cancellation).ConfigureAwait(false))
        {
            throw new ClientException(
                ErrorCode.PolicyViolation, $"The keys of '{topic}' are masked for you, so you cannot look them up.");
        }
    }
}
