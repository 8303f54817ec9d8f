using System.Buffers;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Serialization;
using Milena.Client;

namespace Milena.Streams.Tests;

public sealed class DefaultSerdeTests
{
    [Fact]
    public void A_tuple_keeps_its_items() => Assert.Equal("""{"item1":2,"item2":"a"}""", Serialize((2, "a")));

    [Fact]
    public void Key_serialization_ignores_public_fields_beside_properties_so_stored_keys_stay_valid() =>
        Assert.Equal("""{"id":7}""", Serialize(new Key(7) { Note = "seen" }));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Members_without_a_public_setter_are_read_back(bool usesClientJson)
    {
        var serdes = usesClientJson ? SerdeSource.Of(Serdes.Json()) : SerdeSource.Default;
        var basket = new Basket("ann") { Prices = { ["tea"] = 3 }, Tags = { "gift" } };
        basket.AddItem("tea");
        var json = Serialize(basket);

        var copy = serdes.For<Basket>().Read(Encoding.UTF8.GetBytes(json));

        Assert.Equal(json, Serialize(copy));
        Assert.Equal(3, copy.Prices["TEA"]);
    }

    [Fact]
    public void Members_that_JSON_cannot_create_keep_what_the_constructor_has_made()
    {
        var json = Serialize(new Invoice(7));

        var copy = SerdeSource.Default.For<Invoice>().Read(Encoding.UTF8.GetBytes(json));

        Assert.Equal(json, Serialize(copy));
    }

    [Fact]
    public void Nested_members_without_a_public_setter_are_read_back()
    {
        var json = Serialize(new Shelf { Below = { new Shelf { Keys = { (3, new Key(7)) } } } });

        var copy = SerdeSource.Default.For<Shelf>().Read(Encoding.UTF8.GetBytes(json));

        Assert.Equal(json, Serialize(copy));
    }

    [Fact]
    public void Returned_fields_and_stacks_are_read_back_from_unchanged_JSON()
    {
        const string Stored = """{"count":2,"doubled":4,"undo":[2,1],"redo":[4,3]}""";

        var copy = SerdeSource.Default.For<History<int>>().Read(Encoding.UTF8.GetBytes(Stored));

        Assert.Equal(Stored, Serialize(copy));
    }

    [Fact]
    public void The_round_trip_check_names_what_JSON_loses()
    {
        AssertLoss("Key.Note", new Key(7) { Note = "seen" });
        AssertLoss("Shelf.Keys[].Item2.Note", new Shelf { Keys = { (3, new Key(7) { Note = "seen" }) } });
        AssertLoss("cents", new Money(5));
        AssertLoss("ImmutableStack", ImmutableStack.Create(1, 2));
        AssertLoss("ConcurrentStack", new ConcurrentStack<int>([1, 2]));
        AssertLoss("PriorityQueue", new PriorityQueue<int, int>([(1, 1)]));
        AssertLoss("cannot be restored", new Lines([1]));

        static void AssertLoss<T>(string expected, T value) =>
            Assert.Contains(expected, DescribeLoss(value), StringComparison.Ordinal);
    }

    [Fact]
    public void The_round_trip_check_accepts_what_JSON_restores()
    {
        var history = new History<string> { Cache = "ignored" };
        history.AddStep("first");
        history.AddStep("second");
        IReadOnlyList<int> list = [1, 2];

        Assert.Null(DescribeLoss(history));
        Assert.Null(DescribeLoss(new Basket("ann") { Prices = { ["tea"] = 3 } }));
        Assert.Null(DescribeLoss(new Invoice(7)));
        Assert.Null(DescribeLoss((DateTimeOffset.UnixEpoch, 1.50m, Guid.Empty, new Uri("urn:a"), DayOfWeek.Friday)));
        Assert.Null(DescribeLoss((list, list.Select(item => -item), list.ToHashSet(), list.ToImmutableArray())));
        Assert.Null(DescribeLoss(ImmutableQueue.Create(1, 2, 3)));
    }

    private static string? DescribeLoss<T>(T value) =>
        new RoundTripCheck<T>(SerdeSource.Default.For<T>()).DescribeLoss(value);

    private static string Serialize<T>(T value)
    {
        var ofStreams = new ArrayBufferWriter<byte>();
        var ofClient = new ArrayBufferWriter<byte>();
        SerdeSource.Default.For<T>().Write(value, ofStreams);
        Serdes.Json<T>().Write(value, ofClient);
        Assert.Equal(ofStreams.WrittenSpan, ofClient.WrittenSpan);
        return Encoding.UTF8.GetString(ofStreams.WrittenSpan);
    }

    private sealed record Basket(string Owner)
    {
        private readonly List<string> _items = [];

        public IReadOnlyList<string> Items => _items;

        public List<string> Tags { get; } = ["new"];

        public Dictionary<string, int> Prices { get; } = new(StringComparer.OrdinalIgnoreCase);

        public int Changes { get; private set; }

        public IEnumerable<int> Lengths => _items.Select(item => item.Length);

        public IComparable Unreadable { get; } = "fixed";

        public void AddItem(string item)
        {
            _items.Add(item);
            Changes++;
        }
    }

    private sealed class History<T>
    {
        private int _steps;

        public int Count => _steps;

        public int Doubled => _steps * 2;

        public Stack<T> Undo { get; } = new();

        public Stack<T> Redo { get; set; } = new();

        [JsonIgnore]
        public string? Cache { get; set; }

        public void AddStep(T step)
        {
            Undo.Push(step);
            _steps++;
        }
    }

    private sealed class Shelf
    {
        public List<Shelf> Below { get; } = [];

        public List<(int? Count, Key Key)> Keys { get; } = [];
    }

    private sealed record Invoice(int Cents)
    {
        public Money Total { get; } = new(Cents);

        public Lines Lines { get; } = new([Cents]);

        public Tuple<IComparable> Rank { get; } = new(Cents);

        public Payment Payment { get; } = new Cash(Cents);
    }

    [JsonDerivedType(typeof(Cash))]
    private abstract record Payment;

    private sealed record Cash(int Cents) : Payment;

    private readonly struct Money(int cents)
    {
        public decimal Euros => cents / 100m;
    }

    private sealed class Lines(IEnumerable<int> amounts)
    {
        public List<int> Amounts { get; } = [.. amounts];
    }

    private sealed record Key(int Id)
    {
        public string Note = "";
    }
}
