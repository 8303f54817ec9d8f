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

    private static string Serialize<T>(T value)
    {
        var ofStreams = new ArrayBufferWriter<byte>();
        var ofClient = new ArrayBufferWriter<byte>();
        SerdeSource.Default.For<T>().Write(value, ofStreams);
        Serdes.Json<T>().Write(value, ofClient);
        Assert.Equal(ofStreams.WrittenSpan, ofClient.WrittenSpan);
        return Encoding.UTF8.GetString(ofStreams.WrittenSpan);
    }

    private sealed record Key(int Id)
    {
        public string Note = "";
    }
}
