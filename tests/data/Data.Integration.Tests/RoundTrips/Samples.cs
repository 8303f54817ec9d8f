using System.Numerics;
using Milena.Connect.Api;
using Milena.Support;

namespace Milena.Data.Integration.Tests.RoundTrips;

/// <summary>The data types under test, with boundary values and seeded random values for each.</summary>
internal static class Samples
{
    public const string UnpairedSurrogateText = "cut \ud83d";
    public const long MillisecondsPerDay = 86_400_000;

    // .NET's limits in days since 1970: 0001-01-01 and 9999-12-31.
    public const long FirstDay = -719_162;
    public const long LastDay = 2_932_896;

    // PostgreSQL's limits: -4713-11-24 and 294276-12-31.
    private const long EarliestDay = -2_440_588;
    private const long LatestDay = 106_762_939;

    private static readonly Shape[] Leaves =
    [
        .. Enum.GetValues<Kind>()
            .Where(kind => kind is < Kind.Enum and not Kind.Decimal)
            .Select(kind => new Shape(kind)),
        new(Kind.Decimal, null, 4, 2),
        new(Kind.Decimal, null, 19, 0),
        new(Kind.Decimal, null, 28, 10),
        new(Kind.Decimal, null, 38, 9),
    ];

    private static readonly Shape Text = new(Kind.Text);

    /// <summary>All shapes by name. The name of a randomly generated shape includes its seed.</summary>
    public static IReadOnlyDictionary<string, (Shape Shape, int Seed)> Shapes { get; } = Leaves
        .Concat([
            new(Kind.Enum),
            new(Kind.Union),
            Text.WrapIn(Kind.Optional),
            new Shape(Kind.Int64).WrapIn(Kind.Optional),
            new Shape(Kind.Double).WrapIn(Kind.Array),
            Text.WrapIn(Kind.Optional).WrapIn(Kind.Map),
            new Shape(Kind.Timestamp).WrapIn(Kind.Struct).WrapIn(Kind.Array),
            new Shape(Kind.Date).WrapIn(Kind.Optional),
        ])
        .Select(shape => (Shape: shape, Seed: 0))
        .Concat(TestProfile.Seeds(3, 200).Select(seed => (Shape: GenerateNestedShape(new Random(seed)), Seed: seed)))
        .ToDictionary(entry => entry.Seed == 0 ? $"{entry.Shape}" : $"seed {entry.Seed}: {entry.Shape}");

    public static IEnumerable<object?> Of(Shape shape, int seed)
    {
        var random = new Random(seed);
        return GetBoundaryValues(shape).Concat(TestProfile.Seeds(2, 40).Select(_ => GenerateValue(shape, random)));
    }

    private static Shape GenerateNestedShape(Random random)
    {
        var shape = Leaves[random.Next(Leaves.Length)];
        for (var levels = random.Next(1, 5); levels > 0; levels--)
        {
            var outer = (Kind)random.Next((int)Kind.Optional, (int)Kind.Struct + 1);
            shape = outer == Kind.Optional && shape.Kind == outer ? shape : shape.WrapIn(outer);
        }

        return shape;
    }

    private static IEnumerable<object?> GetBoundaryValues(Shape shape) => shape.Kind switch
    {
        Kind.Boolean => [false, true],
        Kind.Int8 or Kind.Int16 or Kind.Int32 => [0L, -1L, -1L << (BitsOf(shape) - 1), ~(-1L << (BitsOf(shape) - 1))],
        Kind.Int64 => [0L, -1L, long.MinValue, long.MaxValue, (1L << 53) + 1, int.MinValue - 1L],
        Kind.Float =>
        [
            0f, -0f, 0.1f, 16_777_215f, float.MaxValue, float.MinValue, float.Epsilon, float.NaN,
            float.NegativeInfinity,
        ],
        Kind.Double =>
        [
            0d, -0d, 0.1 + 0.2, 1e7, 1e23, double.MaxValue, double.Epsilon, double.NaN, double.PositiveInfinity,
            double.NegativeInfinity,
        ],
        Kind.Text =>
        [
            "", " a ", "null", "-1", "Grüße, 世界 😀", UnpairedSurrogateText, "a\0b", "\ufeffa", "\"a\",'b'\\n;",
            "a\r\nb\t\u2028\u007f\uffff",
        ],
        Kind.Bytes =>
            [
                Array.Empty<byte>(),
                new byte[1],
                new byte[] { 0xef, 0xbb, 0xbf },
                Enumerable.Range(0, 256).Select(number => (byte)number).ToArray(),
            ],
        Kind.Decimal => new[]
        {
            0, 1, -1, 128, -129, 1000, BigInteger.Pow(10, shape.Precision) - 1, 1 - BigInteger.Pow(10, shape.Precision),
        }
            .Select(unscaled => (object)new BigDecimal(unscaled, shape.Scale)),
        // In Java's calendar, the year 1 begins two days earlier, and 1582-10-10 (day -141,432) does not exist.
        Kind.Date =>
            [
                0L, -1L, FirstDay, FirstDay - 2, LastDay, LastDay + 1, -141_432L, EarliestDay, LatestDay,
                (long)int.MaxValue, (long)int.MinValue,
            ],
        Kind.Time => [0L, 1L, 45_296_789L, MillisecondsPerDay - 1, MillisecondsPerDay],
        // Includes daylight saving changes: in Berlin, 02:30 occurs twice on 2026-10-25 and is skipped on 2026-03-29.
        Kind.Timestamp =>
        [
            0L, -1L, 1_792_888_200_000L, 1_792_891_800_000L, 1_774_751_400_000L, FirstDay * MillisecondsPerDay,
            (FirstDay - 2) * MillisecondsPerDay, ((LastDay + 1) * MillisecondsPerDay) - 1,
            (LastDay + 1) * MillisecondsPerDay, EarliestDay * MillisecondsPerDay,
            ((LatestDay + 1) * MillisecondsPerDay) - 1, long.MaxValue, long.MinValue,
        ],
        Kind.Enum => Shape.Symbols,
        Kind.Union => [0L, (long)int.MinValue, "", "7"],
        Kind.Optional => GetBoundaryValues(shape.Inner!).Prepend(null),
        Kind.Array => GetBoundaryValues(shape.Inner!).Select(item => new List<object?> { item, item }).Prepend([]),
        Kind.Map => GetBoundaryValues(shape.Inner!)
            .Select(item => new Dictionary<string, object?> { [""] = item, ["ü.\"K"] = item, ["ü.\"k"] = item })
            .Prepend([]),
        _ => GetBoundaryValues(shape.Inner!).Select(Shape.StructOf),
    };

    private static object? GenerateValue(Shape shape, Random random) => shape.Kind switch
    {
        Kind.Boolean => random.Next(2) == 0,
        Kind.Int8 or Kind.Int16 or Kind.Int32 or Kind.Int64 =>
            random.NextInt64(long.MinValue, long.MaxValue) >> random.Next(64 - BitsOf(shape), 64),
        Kind.Float => (random.NextSingle() - 0.5f) * MathF.Pow(10, random.Next(-37, 38)),
        Kind.Double => (random.NextDouble() - 0.5)
            * Math.Pow(10, random.Next(2) == 0 ? random.Next(-300, 300) : random.Next(-5, 20)),
        Kind.Text => string.Concat(GenerateList(random, 20, () => char.ConvertFromUtf32(random.Next(3) switch
        {
            0 => random.Next(0x80),
            1 => random.Next(0xd800),
            _ => random.Next(0x10000, 0x110000),
        }))),
        Kind.Bytes => GenerateList(random, 200, () => (byte)random.Next(256)).ToArray(),
        Kind.Decimal => BigDecimal.Parse(
            $"{(random.Next(2) == 0 ? "-" : "")}0{string.Concat(GenerateList(random, shape.Precision, () => random.Next(10)))}")
            with
        { Scale = shape.Scale },
        Kind.Date => random.NextInt64(FirstDay, LastDay),
        Kind.Time => random.NextInt64(MillisecondsPerDay),
        Kind.Timestamp => random.NextInt64(FirstDay * MillisecondsPerDay, LastDay * MillisecondsPerDay),
        Kind.Enum => Shape.Symbols[random.Next(Shape.Symbols.Length)],
        Kind.Union => GenerateValue(random.Next(2) == 0 ? Shape.Int32 : Text, random),
        Kind.Optional => random.Next(3) == 0 ? null : GenerateValue(shape.Inner!, random),
        Kind.Array => GenerateList(random, 4, () => GenerateValue(shape.Inner!, random)),
        Kind.Map => GenerateList(random, 4, () => GenerateValue(shape.Inner!, random)).Index()
            .ToDictionary(entry => $"{GenerateValue(Text, random)}{entry.Index}", entry => entry.Item),
        _ => Shape.StructOf(GenerateValue(shape.Inner!, random)),
    };

    private static int BitsOf(Shape shape) => 8 << (shape.Kind - Kind.Int8);

    private static List<T> GenerateList<T>(Random random, int max, Func<T> next) =>
        [.. Enumerable.Range(0, random.Next(1, max + 1)).Select(_ => next())];
}
