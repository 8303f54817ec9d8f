using Milena.Connect.Api;
using Milena.Connect.Runtime;
using Milena.Connect.Runtime.Transforms;

namespace Milena.Connect.Integration.Tests.Runtime.Converters;

/// <summary>
/// Tests values that Kafka's types allow but .NET's do not: years outside 1 to 9999, and the time 24:00.
/// </summary>
public sealed class TimeRangeTests
{
    private static readonly Schema Times = Schema.OfStruct(
        "Times",
        new Field("day", LogicalTypes.DateSchema),
        new Field("hour", LogicalTypes.TimeSchema),
        new Field("at", LogicalTypes.TimestampSchema));

    /// <summary>
    /// The date +20000-01-01, the time 24:00, and the timestamp that Java's calendar writes for 0001-01-01.
    /// </summary>
    private static readonly Struct OutOfRange = new(Times)
    {
        ["day"] = 6_585_322,
        ["hour"] = LogicalTypes.EndOfDay,
        ["at"] = -62_135_769_600_000L,
    };

    [Fact]
    public async Task Out_of_range_values_round_trip_through_the_converters()
    {
        var json = new JsonConverter();
        json.Start(json.Config.Parse(new Dictionary<string, string?>()), isKey: false);
        var registry = new RegistryInMemory();

        foreach (var converter in new Converter[]
        {
            json,
            registry.Start<AvroConverter>(),
            new RegistryInMemory().Start<JsonSchemaConverter>(),
        })
        {
            Assert.Equal(
                JavaText.Of(OutOfRange),
                JavaText.Of((await converter.ReadAsync(await converter.WriteAsync(Times, OutOfRange))).Value));
        }
    }

    [Fact]
    public async Task Protobuf_accepts_out_of_range_times_and_timestamps_but_not_dates()
    {
        var converter = new RegistryInMemory().Start<ProtobufConverter>();
        var value = new Struct(Times)
        {
            ["day"] = DateOnly.MaxValue,
            ["hour"] = OutOfRange["hour"],
            ["at"] = OutOfRange["at"],
        };

        Assert.Equal(
            JavaText.Of(value),
            JavaText.Of((await converter.ReadAsync(await converter.WriteAsync(Times, value))).Value));

        var rejected =
            await Assert.ThrowsAsync<DataException>(async () => await converter.WriteAsync(Times, OutOfRange));
        Assert.Matches("6585322.*Avro", rejected.Message);
    }

    [Fact]
    public void Transforms_do_not_mistake_out_of_range_values_for_plain_numbers()
    {
        Assert.Equal(
            "Struct{day=+20000-01-01,hour=24:00:00.000Z,at=0000-12-30T00:00:00.000Z}",
            Apply(new CastValue(), ("spec", "day:string,hour:string,at:string")));
        Assert.Equal(
            "Struct{day=1970-01-01,hour=00:00:00.000Z,at=1970-01-01T00:00:00.000Z}",
            Apply(new MaskFieldValue(), ("fields", "day,hour,at")));
        Assert.EndsWith(
            "at=-62135769600000000}",
            Apply(
                new TimestampConverterValue(),
                ("field", "at"),
                ("target.type", "unix"),
                ("unix.precision", "microseconds")),
            StringComparison.Ordinal);
        var rejected = Assert.Throws<DataException>(
            () => Apply(
                new TimestampConverterValue(), ("field", "day"), ("target.type", "string"), ("format", "yyyy")));
        Assert.Contains("+20000-01-01", rejected.Message, StringComparison.Ordinal);
    }

    private static string Apply(Transform transform, params (string Name, string Value)[] settings)
    {
        transform.Start(
            transform.Config.Parse(settings.ToDictionary(setting => setting.Name, setting => (string?)setting.Value)));
        return JavaText.Of(
            transform.Apply(new SinkRecord(new RecordOrigin("times", 0, 0), null, null, Times, OutOfRange))!.Value);
    }
}
