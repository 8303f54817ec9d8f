using System.Buffers;
using System.Text;
using Milena.Client;

namespace Milena.Streams.Tests;

public sealed class DefaultSerdeTests
{
    [Fact]
    public void A_tuple_keeps_its_items() => Assert.Equal("""{"item1":2,"item2":"a"}""", Serialize((2, "a")));

    [Fact]
    public void A_key_with_a_field_beside_its_properties_keeps_the_bytes_under_which_its_state_is_stored() =>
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
