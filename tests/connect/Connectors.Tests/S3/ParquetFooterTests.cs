using Milena.Connectors.S3;
using Parquet;

namespace Milena.Connectors.Tests.S3;

[Collection(TestStores.Name)]
[Trait("Set", "Full")]
public sealed class ParquetFooterTests(TestStores stores)
{
    [Fact]
    public async Task The_path_of_a_column_keeps_empty_names()
    {
        var store = await stores.CreateAsync(new GcsMock());
        await using var sink = await TestSink.StartUncheckedAsync(
            store.Configure(store.Sink, ("format.class", "ParquetFormat"), ("flush.size", "1")), store.Kind);
        var record = Records.Plain(
            0, ("s", new Dictionary<object, object?> { [""] = 2L, ["a"] = new List<object?> { "x" } }));

        await sink.PutAsync(record);

        using var bucket = store.Open("");
        var file = (await bucket.FindAsync(
            Assert.Single(await bucket.ListAsync("", () => { }, default)).Name, default))!.Bytes;
        await using var reader = await ParquetReader.CreateAsync(new MemoryStream(file));
        Assert.Equal(
            ["id", "s/", "s/a/list/element"],
            reader.Metadata!.RowGroups[0].Columns.Select(column => string.Join('/', column.MetaData!.PathInSchema)));
        Assert.Equal(
            RowCells.Of(record.Value),
            RowCells.Of((await ParquetValues.ReadAsync(new MemoryStream(file)).SingleAsync()).Value));
    }
}
