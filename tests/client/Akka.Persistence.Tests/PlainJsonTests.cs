using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Globalization;
using System.Numerics;
using System.Text.Json;
using System.Text.Json.Serialization;
using Milena.Testing;

namespace Milena.Akka.Persistence.Tests;

/// <summary>An event stored as plain JSON either round-trips unchanged or is rejected when written.</summary>
[Collection(SharedBroker.Name)]
public sealed class PlainJsonTests(MilenaFixture milena)
{
    private static readonly DateTime Noon = new DateTime(2026, 1, 1, 12, 0, 0, DateTimeKind.Utc).AddTicks(1);

    private interface IEvent;

    [Fact]
    public async Task A_value_that_would_not_round_trip_is_rejected()
    {
        await using var app =
            await Application.StartAsync(milena.Broker.Client, configure: options => options.AddJson<IEvent>());
        object[] events =
        [
            new Ordered(new OrderId(7)),
            new Internal { Amount = 7 },
            new Changed(new Frozen()),
            new Paged(new Page { Number = 7 }),
            new Said("cut \ud83d"),
            new Typed('\ud83d'),
            new Counted(new() { ["\ud83d"] = 7 }),
            new Untyped(7),
            new Huge(new BigInteger(7)),
            new Stacked(new Stack<int>([1, 2])),
            new Measured(double.PositiveInfinity),
        ];

        var outcomes = await (await app.RecoverAsync("a")).PersistEachAsync(events);

        // Lists the types that were wrongly accepted, so that a failure names them.
        Assert.Equal(
            "",
            string.Join(
                ' ',
                events.Where((_, index) => outcomes[index] is not Rejected).Select(stored => stored.GetType().Name)));
        Assert.Contains("OrderId", Assert.IsType<Rejected>(outcomes[0]).Cause.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Common_member_types_round_trip()
    {
        await using var app =
            await Application.StartAsync(milena.Broker.Client, configure: options => options.AddJson<IEvent>());
        var scalars = new Scalars(
            1.10m, long.MinValue, double.NaN, Noon, new DateTime(Noon.Ticks, DateTimeKind.Unspecified),
            new DateTimeOffset(Noon).ToOffset(TimeSpan.FromHours(2)), (DayOfWeek)99, "\0\"😀", (1, "b"), null,
            new Uri("urn:a"),
            new CultureInfo("", useUserOverride: false));
        var collections = new Collections(
            [1, 2],
            [new Said("a")],
            [.. "abc"],
            new ConcurrentDictionary<string, int>(Enumerable.Range(0, 99).ToDictionary(key => $"k{key}")),
            ImmutableDictionary<int, Said?>.Empty.Add(1, null),
            [1, 2],
            JsonElement.Parse("[1]"));
        var basket = new Basket([3, 4]) { Session = "not stored" };

        await app.WriteAsync("a", scalars, collections, basket);

        var replayed = (await app.RecoverAsync("a")).Replayed;
        var readScalars = Assert.IsType<Scalars>(replayed[0]);
        Assert.Equal(scalars, readScalars);
        Assert.Equal(
            (2, DateTimeKind.Utc, DateTimeKind.Unspecified, TimeSpan.FromHours(2)),
            (readScalars.Price.Scale, readScalars.Utc.Kind, readScalars.Unspecified.Kind, readScalars.Zoned.Offset));
        var readCollections = Assert.IsType<Collections>(replayed[1]);
        Assert.Equivalent(collections with { Raw = null }, readCollections with { Raw = null }, strict: true);
        Assert.Equal("[1]", readCollections.Raw?.GetRawText());
        Assert.Equal(7, Assert.IsType<Basket>(replayed[2]).Total);
    }

    private readonly struct OrderId(int value)
    {
        public override string ToString() => $"order-{value}";
    }

    private sealed record Ordered(OrderId Id) : IEvent;

    private sealed record Internal : IEvent
    {
        internal int Amount { get; init; }
    }

    /// <summary>Lists its subclass without a discriminator.</summary>
    [JsonDerivedType(typeof(Frozen))]
    private record Status;

    private sealed record Frozen : Status;

    private sealed record Changed(Status Status) : IEvent;

    private sealed class Page : List<int>
    {
        public int Number { get; set; }
    }

    private sealed record Paged(Page Page) : IEvent;

    private sealed record Said(string Text) : IEvent;

    private sealed record Typed(char Letter) : IEvent;

    private sealed record Counted(Dictionary<string, int> Words) : IEvent;

    private sealed record Untyped(object Value) : IEvent;

    private sealed record Huge(BigInteger Value) : IEvent;

    private sealed record Stacked(Stack<int> Values) : IEvent;

    private sealed record Measured(double Value) : IEvent;

    [JsonNumberHandling(JsonNumberHandling.AllowNamedFloatingPointLiterals)]
    private sealed record Scalars(
        decimal Price,
        long Count,
        double Ratio,
        DateTime Utc,
        DateTime Unspecified,
        DateTimeOffset Zoned,
        DayOfWeek Day,
        string Text,
        (int, string) Pair,
        Guid? Missing,
        Uri Link,
        [property: JsonConverter(typeof(CultureConverter))] CultureInfo Culture) : IEvent;

    private sealed record Collections(
        IReadOnlyList<int> List,
        ImmutableArray<Said> Array,
        ImmutableHashSet<char> Set,
        IReadOnlyDictionary<string, int> Unordered,
        ImmutableDictionary<int, Said?> Map,
        byte[] Bytes,
        JsonElement? Raw) : IEvent;

    /// <summary>Has private state that its constructor or a getter restores.</summary>
    private sealed class Basket(IReadOnlyList<int> prices) : IEvent
    {
        private readonly List<int> _prices = [.. prices];
        private int? _total;

        public IReadOnlyList<int> Prices => _prices;

        public int Total => _total ??= _prices.Sum();

        [JsonIgnore]
        public string? Session { get; init; }
    }

    private sealed class CultureConverter : JsonConverter<CultureInfo>
    {
        public override CultureInfo Read(
            ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            CultureInfo.GetCultureInfo(reader.GetString()!);

        public override void Write(Utf8JsonWriter writer, CultureInfo value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value.Name);
    }
}
