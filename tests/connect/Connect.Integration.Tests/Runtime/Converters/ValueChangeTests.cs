using System.Text;
using Milena.Connect.Api;
using Milena.Connect.Runtime;
using Milena.Schemas;

namespace Milena.Connect.Integration.Tests.Runtime.Converters;

public sealed class ValueChangeTests
{
    private readonly InMemorySchemaRegistry _registry = new();
    private readonly List<string> _subjects = [];

    [Theory]
    [InlineData("19.99", false)]
    [InlineData("0.30000000000000004", false)]
    [InlineData("0.10000000000000001", false)]
    [InlineData("-1.2345678901234566E-7", false)]
    [InlineData("19.990000000000000000", false)]
    [InlineData("9007199254740993.0", true)]
    [InlineData("1234567890.123456789012", true)]
    public async Task Only_numbers_that_lose_digits_are_reported_and_only_once(string number, bool isRounded)
    {
        using var converter = StartConverter(typeof(JsonConverter), "schemas.enable=false");
        var json = $$"""[{"n": {{number}} }, {"n": {{number}} }]""";

        await converter.ReadAsync("t", [], Encoding.UTF8.GetBytes(json), default);

        Assert.Equal(isRounded ? ["digits of n"] : [], _subjects);
    }

    [Theory]
    [InlineData(typeof(JsonConverter), "replace.null.with.default=false", 7)]
    [InlineData(typeof(AvroConverter), "ignore.default.for.nullables=true", 7)]
    [InlineData(typeof(ProtobufConverter), "optional.for.nullables=true", null)]
    public async Task A_replaced_null_is_reported_unless_a_setting_keeps_it(Type type, string fix, int? defaultValue)
    {
        var number = Schema.Int32.Optional() with { Default = defaultValue };
        var schema = Schema.OfStruct("Order", [new Field("n", number)]);
        var data = new SchemaAndValue(schema, new Struct(schema));
        using var keeping = StartConverter(type, fix);
        using var writer = StartConverter(type);
        using var reader = StartConverter(type);

        var bytes = await keeping.WriteAsync("kept", [], data, default);
        await keeping.ReadAsync("kept", [], bytes, default);
        Assert.Empty(_subjects);

        await writer.WriteAsync("replaced", [], data, default);
        Assert.Equal(["nulls of n"], _subjects);

        _subjects.Clear();
        await reader.ReadAsync("kept", [], bytes, default);
        Assert.Equal(defaultValue is null ? [] : ["nulls of n"], _subjects);
    }

    [Fact]
    public async Task An_unsigned_number_that_becomes_negative_is_reported()
    {
        const string Text = """syntax = "proto3"; message Order { uint64 n = 1; int64 signed = 2; }""";
        var schema = await _registry.RegisterAsync("t-value", new SchemaDefinition(SchemaFormat.Protobuf, Text));
        byte[] allBits = [.. Enumerable.Repeat((byte)0xFF, 9), 1];
        using var converter = StartConverter(typeof(ProtobufConverter));

        await converter.ReadAsync("t", [], [0, 0, 0, 0, (byte)schema.Id, 0, 8, .. allBits, 16, .. allBits], default);

        Assert.Equal(["sign of n"], _subjects);
    }

    private Converter StartConverter(Type type, params string[] settings)
    {
        var converter = (Converter)Activator.CreateInstance(type)!;
        ((IChangesValues)converter).Changes = new ValueChanges((subject, _) => _subjects.Add(subject));
        if (converter is IUsesSchemaRegistry registryUser)
        {
            registryUser.WorkersRegistry = _registry;
        }

        var values = settings.Select(text => text.Split('=')).ToDictionary(pair => pair[0], string? (pair) => pair[1]);
        converter.Start(converter.Config.Parse(values), isKey: false);
        return converter;
    }
}
