using Milena.Connect.Api;
using Milena.Connect.Runtime.Transforms;

namespace Milena.Connect.Integration.Tests.Runtime.Transforms;

public sealed class EnvelopeTransformTests
{
    private static readonly Schema Row = Schema.OfStruct(
        "shop.orders.Value", new Field("id", Schema.Int32), new Field("item", Schema.String.Optional())).Optional();
    private static readonly Schema Source = Schema.OfStruct(
        "Source", new Field("table", Schema.String), new Field("lsn", Schema.Int64.Optional()));
    private static readonly Schema Envelope = Schema.OfStruct(
        "shop.orders.Envelope",
        new Field("before", Row),
        new Field("after", Row),
        new Field("source", Source),
        new Field("op", Schema.String));
    private static readonly Dictionary<string, object?> EmptyMap = [];

    /// <summary>
    /// Transforms an insert, a delete and its tombstone. In the expected results, "nothing" is a dropped record and
    /// "empty" is a record without a value.
    /// </summary>
    [Theory]
    [InlineData("", "", "apple", "nothing", "empty")]
    [InlineData("delete.tombstone.handling.mode", "drop", "apple", "nothing", "nothing")]
    [InlineData("delete.tombstone.handling.mode", "rewrite", "apple false", "pear true", "nothing")]
    [InlineData("delete.tombstone.handling.mode", "rewrite-with-tombstone", "apple false", "pear true", "empty")]
    [InlineData("delete.tombstone.handling.mode", "delete-to-tombstone", "apple", "empty", "nothing")]
    [InlineData("delete.handling.mode", "rewrite", "apple false", "pear true", "nothing")]
    [InlineData("delete.handling.mode", "none", "apple", "empty", "nothing")]
    [InlineData("drop.tombstones", "false", "apple", "nothing", "empty")]
    public void Deletes_and_tombstones_are_handled_according_to_the_configured_mode(
        string name, string value, params string[] expected)
    {
        using var transform = Create((name, value));

        Assert.Equal(
            expected,
            new[] { Change("c", null, "apple"), Change("d", "pear", null), Tombstone() }.Select(
                record => transform.Apply(record) switch
                {
                    null => "nothing",
                    { Value: Struct row } =>
                        string.Join(' ', row.Schema.Fields.Skip(1).Select(field => row[field.Name])),
                    _ => "empty",
                }));
    }

    [Fact]
    public void Fields_of_the_envelope_become_fields_and_headers()
    {
        using var transform = Create(
            ("add.fields", "op,source.table,lsn:Position,unknown"), ("add.headers", "op,table"));

        var record = transform.Apply(Change("c", null, "apple"))!;

        Assert.Equal(
            ["id 1", "item apple", "__op c", "__source_table orders", "__Position 7"],
            record.ValueSchema!.Fields.Select(field => $"{field.Name} {((Struct)record.Value!)[field.Name]}"));
        Assert.Equal(["__op c", "__table orders"], record.Headers.Select(header => $"{header.Name} {header.Value}"));
        Assert.Equal(
            "__op d",
            Assert.Single(transform.Apply(Tombstone())!.Headers.Select(header => $"{header.Name} {header.Value}")));
        var other = new SourceRecord(EmptyMap, EmptyMap, "heartbeats", Row, new Struct(Row) { ["id"] = 1 });
        Assert.Same(other, transform.Apply(other));
    }

    private static ExtractNewRecordState Create(params (string Name, string Value)[] settings)
    {
        var transform = new ExtractNewRecordState();
        transform.Start(transform.Config.Parse(settings.Where(setting => setting.Name.Length > 0)
            .ToDictionary(setting => setting.Name, setting => (string?)setting.Value)));
        return transform;
    }

    private static SourceRecord Change(string operation, string? before, string? after) =>
        new(EmptyMap, EmptyMap, "orders", Envelope, new Struct(Envelope)
        {
            ["before"] = RowOf(before),
            ["after"] = RowOf(after),
            ["source"] = new Struct(Source) { ["table"] = "orders", ["lsn"] = 7L },
            ["op"] = operation,
        });

    private static SourceRecord Tombstone() => new(EmptyMap, EmptyMap, "orders", null, null);

    private static Struct? RowOf(string? item) => item is null ? null : new Struct(Row) { ["id"] = 1, ["item"] = item };
}
