using System.Buffers;
using System.Collections;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Schemas.Serdes;

namespace Milena.Data.Integration.Tests.RoundTrips.Ways;

public sealed record Pair<T>(T V, int Z);

public enum Colour
{
    [AvroName("NONE")]
    None,
    [AvroName("RED")]
    Red,
    [AvroName("dark_green")]
    DarkGreen,
}

/// <summary>The serializers of the .NET client, for plain types.</summary>
internal sealed class Serializers(TestNode node) : Way(node)
{
    // System.Text.Json deserializes into the application's class, and throws if an int is written as 7.0.
    public override bool ReadsLooseJson => false;

    // JSON times and enums are excluded, because System.Text.Json writes times as strings and enums as numbers.
    public override bool Writes(Cell cell) => cell.Format switch
    {
        Format.Avro => cell.Shape.Kind != Kind.Union,
        Format.JsonSchema => cell.Shape is { Kind: not (Kind.Enum or Kind.Union), Leaf.IsTime: false },
        _ => cell.Format == Format.Plain,
    };

    // A type constructed at run time has no nullable annotations, so its collections cannot declare nullable
    // references.
    public override bool Reads(Cell cell) => Writes(cell) && !cell.Shape.Levels.Any(level =>
        level is { Kind: Kind.Array or Kind.Map, Inner.Kind: Kind.Optional }
            && cell.Format == Format.Avro
            && !TypeOf(level.Inner).IsValueType);

    // Skip maps written by SQL, which writes them as lists of entries, as ksqlDB does. Also skip numbers with too many
    // digits for a decimal, which System.Text.Json rounds.
    public override bool Passes(Cell cell, Way writer, Shape leaf, object value) =>
        (writer is SqlWay && cell.Shape.Levels.Any(level => level.Kind == Kind.Map))
        || (Spelling.ExceedsDecimalPrecision(value));

    public override bool Lacks(Cell cell, Shape leaf, object value) =>
        Spelling.IsOutsideDotNetTimeRange(leaf, value) || Spelling.ExceedsDecimalPrecision(value);

    public override object Shown(Cell cell, Shape leaf, object value) => value switch
    {
        BigDecimal when Spelling.ExceedsDecimalPrecision(value) => throw new OverflowException(),
        BigDecimal number => (decimal)number,
        string symbol when leaf.Kind == Kind.Enum => (Colour)Array.IndexOf(Shape.Symbols, symbol),
        _ => Spelling.InDotNet(leaf, value),
    };

    protected override bool IsRejection(Exception e) =>
        e is FormatException or ArgumentException or OverflowException or System.Text.Json.JsonException;

    protected override Task<object?> WriteAsync(Cell cell, Sent row) =>
        CallAsync(nameof(WriteTypedAsync), cell, ObjectOf(cell.Row, row.Row));

    protected override async Task<object?> ReadAsync(Cell cell, byte[] bytes) =>
        TreeOf(await CallAsync(nameof(ReadTypedAsync), cell, bytes));

    public async Task<object?> WriteTypedAsync<T>(Cell cell, T value)
    {
        var serde = SerdeOf<T>(cell);
        var part = new RecordPart(cell.Topic, isKey: false);
        var bytes = new ArrayBufferWriter<byte>();
        if (serde is IRecordSerde<T> ofRecord)
        {
            await ofRecord.PrepareToWriteAsync(value, part);
            ofRecord.Write(value, bytes, ref part);
        }
        else
        {
            serde.Write(value, bytes);
        }

        return bytes.WrittenSpan.ToArray();
    }

    public async Task<object?> ReadTypedAsync<T>(Cell cell, byte[] bytes) =>
        await SerdeOf<T>(cell).ReadAsync(bytes, new RecordPart(cell.Topic, isKey: false));

    private static Type TypeOf(Shape shape) => shape.Kind switch
    {
        Kind.Optional => MakeNullable(TypeOf(shape.Inner!)),
        Kind.Array => typeof(List<>).MakeGenericType(TypeOf(shape.Inner!)),
        Kind.Map => typeof(Dictionary<,>).MakeGenericType(typeof(string), TypeOf(shape.Inner!)),
        Kind.Struct => typeof(Pair<>).MakeGenericType(TypeOf(shape.Inner!)),
        Kind.Decimal => typeof(decimal),
        Kind.Enum => typeof(Colour),
        _ => Spelling.InDotNet(shape, Samples.Of(shape, 0).First()!).GetType(),
    };

    private static Type MakeNullable(Type type) => type.IsValueType ? typeof(Nullable<>).MakeGenericType(type) : type;

    private static object? ObjectOf(Shape shape, object? tree)
    {
        switch (shape.Kind, tree)
        {
            case (Kind.Optional, _):
                return ObjectOf(shape.Inner!, tree);
            case (Kind.Struct, not null):
                return Activator.CreateInstance(TypeOf(shape), ObjectOf(shape.Inner!, tree.At("V")), tree.At("Z"));
            case (_, List<object?> items):
                var list = (IList)Activator.CreateInstance(TypeOf(shape))!;
                items.ForEach(item => list.Add(ObjectOf(shape.Inner!, item)));
                return list;
            case (_, Dictionary<string, object?> entries):
                var map = (IDictionary)Activator.CreateInstance(TypeOf(shape))!;
                entries.ToList().ForEach(entry => map.Add(entry.Key, ObjectOf(shape.Inner!, entry.Value)));
                return map;
            default:
                return tree;
        }
    }

    private static object? TreeOf(object? value) => value switch
    {
        IDictionary map => map.Keys.Cast<string>().ToDictionary(key => key, key => TreeOf(map[key])),
        IList items and not byte[] => items.Cast<object?>().Select(TreeOf).ToList(),
        not null when value.GetType().IsGenericType =>
            value.GetType()
                .GetProperties()
                .ToDictionary(property => property.Name, property => TreeOf(property.GetValue(value))),
        _ => value,
    };

    private Task<object?> CallAsync(string method, Cell cell, object? argument) =>
        (Task<object?>)typeof(Serializers).GetMethod(method)!.MakeGenericMethod(TypeOf(cell.Row))
            .Invoke(this, [cell, argument])!;

    private ISerde<T> SerdeOf<T>(Cell cell) => cell.Format switch
    {
        Format.Avro => Node.Registry.Avro<T>(new() { Schema = cell.Definition }),
        Format.JsonSchema => Node.Registry.Json<T>(new() { Schema = cell.Definition }),
        _ => Client.Serdes.For<T>(),
    };
}
