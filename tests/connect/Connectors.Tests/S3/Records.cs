using Milena.Connect.Api;

namespace Milena.Connectors.Tests.S3;

/// <summary>Records of the topic <c>orders</c>.</summary>
internal static class Records
{
    public static readonly Schema Order = Schema.OfStruct(
        "Order", new Field("id", Schema.Int32), new Field("city", Schema.String.Optional()));

    public static readonly DateTimeOffset Noon = new(2026, 5, 1, 12, 0, 0, TimeSpan.Zero);

    /// <summary>Creates a schemaless record, like one parsed from JSON.</summary>
    public static SinkRecord Plain(long offset, params (string Name, object? Value)[] fields) =>
        Of(offset, null, fields.Prepend(("id", offset))
            .ToDictionary(field => (object)field.Item1, field => field.Item2));

    public static SinkRecord WithSchema(long offset, string? city = null) =>
        Of(offset, Order, new Struct(Order) { ["id"] = (int)offset, ["city"] = city });

    public static SinkRecord Of(long offset, Schema? schema, object? value, DateTimeOffset? time = null) =>
        new(new RecordOrigin("orders", 0, offset), Schema.String, $"key-{offset}", schema, value, time ?? Noon);

    public static IReadOnlyList<SinkRecord> Range(long from, int count) =>
        [.. Enumerable.Range(0, count).Select(i => Plain(from + i))];
}
