using Milena.Connect.Api;
using Milena.Connect.Runtime;

namespace Milena.Connect.Integration.Tests.Runtime.Converters;

public sealed class PlainConverterTests
{
    public static TheoryData<string, object?, byte[]?> Values => new()
    {
        { "org.apache.kafka.connect.storage.StringConverter", "é", [0xC3, 0xA9] },
        { "org.apache.kafka.connect.converters.ByteArrayConverter", new byte[] { 1, 2 }, [1, 2] },
        { "org.apache.kafka.connect.converters.BooleanConverter", true, [1] },
        { "org.apache.kafka.connect.converters.ShortConverter", (short)258, [1, 2] },
        { "org.apache.kafka.connect.converters.IntegerConverter", 258, [0, 0, 1, 2] },
        { "org.apache.kafka.connect.converters.LongConverter", 258L, [0, 0, 0, 0, 0, 0, 1, 2] },
        { "org.apache.kafka.connect.converters.FloatConverter", 1f, [0x3F, 0x80, 0, 0] },
        { "org.apache.kafka.connect.converters.DoubleConverter", 1d, [0x3F, 0xF0, 0, 0, 0, 0, 0, 0] },
        { "org.apache.kafka.connect.converters.LongConverter", null, null },
    };

    [Theory]
    [MemberData(nameof(Values))]
    public async Task Values_and_headers_have_the_bytes_of_Kafkas_converters(string name, object? value, byte[]? bytes)
    {
        var plugins = new PluginCatalog();
        using var converter = plugins.Create<Converter>(PluginKind.Converter, name);
        converter.Start(converter.Config.Parse(new Dictionary<string, string?>()), isKey: true);
        var headers = plugins.Create<HeaderConverter>(PluginKind.HeaderConverter, name);
        headers.Start(headers.Config.Parse(new Dictionary<string, string?>()));

        Assert.Equal(bytes, await converter.WriteAsync("topic", [], new SchemaAndValue(null, value), default));
        Assert.Equal(value, (await converter.ReadAsync("topic", [], bytes, default)).Value);
        Assert.Equal(bytes, headers.Write("topic", new Header("name", null, value)));
        Assert.Equal(value, headers.Read("topic", "name", bytes).Value);
    }

    [Fact]
    public void Input_of_the_wrong_length_is_rejected() =>
        Assert.Contains(
            "8 bytes",
            Assert.Throws<DataException>(() => new LongConverter().Read([1])).Message,
            StringComparison.Ordinal);

    [Fact]
    public void A_text_converter_writes_any_value()
    {
        var map = new Dictionary<object, object?> { ["a"] = 1.0, ["b"] = new List<object?> { true, null } };

        Assert.Equal("{a=1.0, b=[true, null]}"u8.ToArray(), new StringConverter().Write(new SchemaAndValue(null, map)));
    }
}
