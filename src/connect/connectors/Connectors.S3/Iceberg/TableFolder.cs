using System.Globalization;
using System.Text;
using Milena.ObjectStorage;

namespace Milena.Connectors.S3.Iceberg;

/// <summary>The metadata of one table in a bucket, as Iceberg lays out tables without a catalog.</summary>
/// <remarks>
/// Commit N is made by creating <c>vN.metadata.json</c>. Then <c>version-hint.text</c> is updated; its number never
/// decreases. Only versions older than the hint are deleted, so a forward search from the hint never finds a gap.
/// </remarks>
/// <param name="folder">The table's folder, without a slash at its end.</param>
/// <param name="kept">The number of versions whose metadata files are retained.</param>
internal sealed class TableFolder(Bucket bucket, string folder, int kept)
{
    public string Location => GetAddress(folder);

    private string VersionHintName => $"{folder}/metadata/version-hint.text";

    public string GetAddress(string name) => $"{bucket.Address}/{name}";

    /// <summary>
    /// Loads the newest version. Also updates the version hint if that version's writer has not done so yet.
    /// </summary>
    /// <param name="known">A cached version, which is reused if the hint still points to it.</param>
    public async Task<TableVersion> LoadAsync(TableVersion? known, CancellationToken cancellation)
    {
        while (true)
        {
            var hint = await bucket.FindAsync(VersionHintName, cancellation);
            var hinted = hint is null ? 0 : ParseVersionHint(hint);
            var newest = await LoadHintedVersionAsync(hinted, known, cancellation);
            while (await FindVersionAsync(newest.Number + 1, cancellation) is { } next)
            {
                newest = next;
            }

            if (newest.Number == hinted
                || await bucket.TryReplaceAsync(
                    VersionHintName, Encoding.ASCII.GetBytes($"{newest.Number}"), hint, cancellation))
            {
                return newest;
            }

            known = newest;
        }
    }

    /// <returns>False if another task has made that commit.</returns>
    public Task<bool> TryCreateAsync(TableVersion version, CancellationToken cancellation) =>
        bucket.TryReplaceAsync(GetMetadataName(version.Number), version.ToBytes(), before: null, cancellation);

    /// <returns>The address of the stored file.</returns>
    public async Task<string> PutAsync(string file, byte[] bytes, CancellationToken cancellation)
    {
        await bucket.PutAsync($"{folder}/metadata/{file}", new MemoryStream(bytes), cancellation);
        return GetAddress($"{folder}/metadata/{file}");
    }

    public async Task<byte[]> ReadAsync(string address, CancellationToken cancellation)
    {
        var file = await bucket.FindAsync(GetObjectName(address), cancellation);
        return file?.Bytes ?? throw new ConnectException($"The table's file {address} is missing.");
    }

    public Task DeleteAsync(string address, CancellationToken cancellation) =>
        bucket.DeleteAsync(GetObjectName(address), cancellation);

    /// <summary>
    /// Deletes the version that falls out of retention with this commit, its manifest list, and the manifests that its
    /// successor replaced by merging.
    /// </summary>
    public async Task DeleteExpiredVersionAsync(long committed, CancellationToken cancellation)
    {
        if (committed <= kept || await FindVersionAsync(committed - kept, cancellation) is not { } old)
        {
            return;
        }

        // Another task may be deleting the later version. Then it is unknown what was merged, and the manifests stay.
        if (await FindManifestListAsync(old, cancellation) is { } before
            && await FindManifestListAsync(await FindVersionAsync(old.Number + 1, cancellation), cancellation)
                is { } after)
        {
            await Task.WhenAll(before.Except(after).Select(merged => DeleteAsync(merged.Path, cancellation)));
        }

        await DeleteAsync(old.ManifestList!, cancellation);
        await bucket.DeleteAsync(GetMetadataName(old.Number), cancellation);
    }

    private async Task<TableVersion> LoadHintedVersionAsync(
        long hinted, TableVersion? known, CancellationToken cancellation)
    {
        if (hinted == 0)
        {
            return TableVersion.Empty(Location);
        }

        if (hinted == known?.Number)
        {
            return known;
        }

        return await FindVersionAsync(hinted, cancellation)
            ?? throw new ConnectException(
                $"The table {Location} has no version {hinted}, which its version-hint.text names.");
    }

    private async Task<IEnumerable<Manifest>?> FindManifestListAsync(
        TableVersion? version, CancellationToken cancellation)
    {
        if (version is null)
        {
            return null;
        }

        var list = await bucket.FindAsync(GetObjectName(version.ManifestList!), cancellation);
        return list is null ? null : Manifests.ReadList(list.Bytes);
    }

    private async Task<TableVersion?> FindVersionAsync(long number, CancellationToken cancellation)
    {
        var file = await bucket.FindAsync(GetMetadataName(number), cancellation);
        return file is null ? null : TableVersion.Read(number, file.Bytes, Location);
    }

    private long ParseVersionHint(ObjectText hint)
    {
        if (!long.TryParse(hint.Bytes, CultureInfo.InvariantCulture, out var number) || number <= 0)
        {
            throw new ConnectException($"{GetAddress(VersionHintName)} has no number of a version.");
        }

        return number;
    }

    private string GetMetadataName(long number) => $"{folder}/metadata/v{number}.metadata.json";

    private string GetObjectName(string address) => address[(bucket.Address.Length + 1)..];
}
