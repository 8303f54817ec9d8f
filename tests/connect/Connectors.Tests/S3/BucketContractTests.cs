using System.IO.Compression;
using Milena.ObjectStorage;
using Milena.Support;

namespace Milena.Connectors.Tests.S3;

/// <summary>The contract of <see cref="Bucket"/>, on which sinks, sources, backups and tiered storage rely.</summary>
[Collection(TestStores.Name)]
[Trait("Set", "Full")]
public sealed class BucketContractTests(TestStores stores)
{
    public static TheoryData<string> Stores => TestStores.All;

    [SkippableTheory]
    [MemberData(nameof(Stores))]
    public async Task Objects_are_written_read_in_pieces_listed_and_deleted(string kind)
    {
        const string Odd = "a/city=São Paulo/x+0+1 50% #?&.json";
        var store = await stores.CreateAsync(kind);
        using var bucket = store.Open("some/where/");
        foreach (var (name, length) in new[] { ("a/1", 9), ("a/1", 5), ("a/empty", 0), (Odd, 3), ("ab", 1) })
        {
            await bucket.PutAsync(name, new MemoryStream(CreateRandomBytes(length)), default);
        }

        var piece = new byte[3];
        Assert.Equal(3, await bucket.ReadAsync("a/1", 1, piece, default));
        Assert.Equal(CreateRandomBytes(5)[1..4], piece);
        Assert.Equal(1, await bucket.ReadAsync("a/1", 4, piece, default));
        Assert.Equal(0, await bucket.ReadAsync("a/1", 5, piece, default));
        Assert.Empty((await bucket.FindAsync("a/empty", default))!.Bytes);
        Assert.Equal(CreateRandomBytes(3), (await bucket.FindAsync(Odd, default))!.Bytes);
        Assert.Null(await bucket.FindAsync("missing", default));
        await Assert.ThrowsAsync<FileNotFoundException>(() => bucket.ReadAsync("missing", 0, piece, default));

        var listed = await bucket.ListAsync("a/", () => { }, default);
        Assert.Equal(
            [("a/1", 5L), (Odd, 3L), ("a/empty", 0L)],
            listed.Select(listedObject => (listedObject.Name, listedObject.Size)));
        Assert.All(listed, listedObject => Assert.True(listedObject.Written > DateTimeOffset.UnixEpoch));

        await Task.WhenAll(listed.Select(listedObject => bucket.DeleteAsync(listedObject.Name, default)));
        await bucket.DeleteAsync("a/1", default);
        using var whole = store.Open("");
        Assert.Equal("some/where/ab", Assert.Single(await whole.ListAsync("", () => { }, default)).Name);
        Assert.Equal($"{whole.Address}/some/where", bucket.Address);
    }

    [SkippableTheory]
    [MemberData(nameof(Stores))]
    public async Task Metadata_is_stored_with_small_and_multipart_objects(string kind)
    {
        using var bucket = (await stores.CreateAsync(kind)).Open("");
        foreach (var length in new[] { 3, ObjectUpload.MinPartBytes + 1 })
        {
            var metadata = new Dictionary<string, string> { ["note"] = $"{length}:{new string('_', 1900)}" };
            await using var upload = bucket.Upload("noted", ObjectUpload.MinPartBytes, length, metadata);
            await upload.WriteAsync(new byte[length]);
            await upload.CompleteAsync(default);

            Assert.Equal(metadata, await bucket.CopyWithMetadataAsync("noted", Stream.Null, default));
        }
    }

    [SkippableTheory]
    [MemberData(nameof(Stores))]
    public async Task A_multipart_upload_is_atomic(string kind)
    {
        using var bucket = (await stores.CreateAsync(kind)).Open("");
        var bytes = CreateRandomBytes(ObjectUpload.MinPartBytes + 1000);
        await using (var upload = bucket.Upload("large", ObjectUpload.MinPartBytes + 1))
        {
            await upload.WriteAsync(bytes);
            Assert.Null(await bucket.FindAsync("large", default));
            Assert.Empty(await bucket.ListAsync("", () => { }, default));
            await upload.CompleteAsync(default);
        }

        await using (var abandoned = bucket.Upload("large", ObjectUpload.MinPartBytes))
        {
            await abandoned.WriteAsync(new byte[bytes.Length]);
        }

        var found = await bucket.FindAsync("large", default);
        Assert.True(bytes.AsSpan().SequenceEqual(found!.Bytes));
    }

    [SkippableTheory]
    [MemberData(nameof(Stores))]
    public async Task A_conditional_replace_fails_if_the_object_changed_since_it_was_read(string kind)
    {
        using var bucket = (await stores.CreateAsync(kind)).Open("");
        Assert.True(await bucket.TryReplaceAsync("head", [1], null, default));
        Assert.False(await bucket.TryReplaceAsync("head", [2], null, default));
        var first = await bucket.FindAsync("head", default);
        Assert.True(await bucket.TryReplaceAsync("head", [3], first, default));
        Assert.False(await bucket.TryReplaceAsync("head", [4], first, default));
        Assert.Equal([3], (await bucket.FindAsync("head", default))!.Bytes);
    }

    [SkippableTheory]
    [MemberData(nameof(Stores))]
    public async Task Exactly_one_concurrent_conditional_write_succeeds(string kind)
    {
        Skip.If(kind == TestStores.Amazon && !ObjectServer.IsMinio, ServerProcess.Missing("MinIO"));
        using var bucket = (await stores.CreateAsync(kind)).Open("");
        for (byte round = 0; round < 2; round++)
        {
            var before = await bucket.FindAsync("head", default);
            var won = await Task.WhenAll(
                Enumerable.Range(0, 6).Select(i => bucket.TryReplaceAsync("head", [round, (byte)i], before, default)));
            Assert.Single(won, flag => flag);
            Assert.Equal([round, (byte)Array.IndexOf(won, true)], (await bucket.FindAsync("head", default))!.Bytes);
        }
    }

    [SkippableTheory]
    [MemberData(nameof(Stores))]
    public async Task A_missing_bucket_is_reported_and_not_mistaken_for_a_missing_object(string kind)
    {
        var store = await stores.CreateAsync(kind);
        var config = store.Configure(store.Sink, (store.Kind.BucketName, "missing"));
        var problem = Assert.Single(await store.Kind.FindProblemsAsync(config, [], default));
        Assert.Equal(store.Kind.BucketName, problem.Name);

        using var bucket = store.Kind.Open(config);
        var error = await Assert.ThrowsAsync<StoreException>(() => bucket.FindAsync("any", default));
        Assert.False(error.IsTemporary);
        Assert.EndsWith($"Create it, or change {store.Kind.BucketName}.", error.Message, StringComparison.Ordinal);
    }

    [SkippableTheory]
    [InlineData(TestStores.Amazon, "s3.compression.type")]
    [InlineData(TestStores.Microsoft, "az.compression.type")]
    [InlineData(TestStores.Google, "gcs.compression.type")]
    public async Task Each_sink_writes_the_same_objects(string kind, string compression)
    {
        var store = await stores.CreateAsync(kind);
        await using var sink = await store.StartSinkAsync(
            ("flush.size", "2"),
            ("format.class", $"{store.Kind.Package}.format.json.JsonFormat"),
            (compression, "gzip"));
        await sink.PutAsync(Records.Range(0, 3));
        Assert.Equal(2, await sink.CommitAsync(3));

        using var bucket = store.Open("");
        var written = await bucket.FindAsync("topics/orders/partition=0/orders+0+0000000000.json.gz", default);
        using var text = new StreamReader(new GZipStream(new MemoryStream(written!.Bytes), CompressionMode.Decompress));
        Assert.Equal("{\"id\":0}\n{\"id\":1}\n", await text.ReadToEndAsync());
    }

    private static byte[] CreateRandomBytes(int length)
    {
        var bytes = new byte[length];
        new Random(length).NextBytes(bytes);
        return bytes;
    }
}
