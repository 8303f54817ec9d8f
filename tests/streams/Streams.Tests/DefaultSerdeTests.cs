using System.Buffers;
using System.Text;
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
    }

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
