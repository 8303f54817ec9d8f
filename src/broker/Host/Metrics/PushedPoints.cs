using Google.Protobuf;

namespace Milena.Host.Metrics;

/// <summary>One value that a client has pushed.</summary>
/// <param name="Rises">Whether the metric is a monotonic counter.</param>
/// <param name="Value">Null for a metric that is neither a gauge nor a sum, and for a point without a number.</param>
/// <param name="Attributes">
/// The attributes of the point, followed by those of its resource. They are decoded lazily, during enumeration.
/// </param>
internal readonly record struct PushedPoint(
    string Name, bool Rises, double? Value, IEnumerable<(string Name, string Value)> Attributes);

/// <summary>Reads the gauges and sums of OpenTelemetry's <c>MetricsData</c>.</summary>
/// <remarks>
/// The format is parsed by hand because OpenTelemetry's library can only write it. The field numbers come from
/// <c>opentelemetry/proto/metrics/v1/metrics.proto</c>. Enumerating malformed bytes throws
/// <see cref="InvalidProtocolBufferException"/>.
/// </remarks>
internal static class PushedPoints
{
    // Fields of MetricsData, ResourceMetrics, Resource and ScopeMetrics.
    private const int Resources = 1;
    private const int Resource = 1;
    private const int ResourceAttributes = 1;
    private const int Scopes = 2;
    private const int Metrics = 2;

    // Fields of Metric.
    private const int MetricName = 1;
    private const int Gauge = 5;
    private const int Sum = 7;

    // Fields of Gauge and Sum.
    private const int Points = 1;
    private const int Temporality = 2;
    private const int IsMonotonic = 3;

    // Fields of NumberDataPoint.
    private const int AsDouble = 4;
    private const int AsInteger = 6;
    private const int PointAttributes = 7;

    // Fields of KeyValue.
    private const int AttributeKey = 1;
    private const int AttributeValue = 2;

    // Fields of AnyValue.
    private const int StringValue = 1;
    private const int BoolValue = 2;
    private const int IntegerValue = 3;
    private const int DoubleValue = 4;

    /// <summary>The value of <see cref="Temporality"/> for totals.</summary>
    private const ulong Cumulative = 2;

    /// <param name="Bytes">The content of a string or a message.</param>
    /// <param name="Bits">The bits of a number.</param>
    private readonly record struct Field(int Number, ByteString Bytes, ulong Bits);

    public static IEnumerable<PushedPoint> Read(ReadOnlyMemory<byte> data)
    {
        foreach (var resource in ReadRepeatedField(UnsafeByteOperations.UnsafeWrap(data), Resources))
        {
            var resourceAttributes = ReadRepeatedField(resource, Resource)
                .SelectMany(message => ReadRepeatedField(message, ResourceAttributes))
                .Select(ReadAttribute)
                .ToList();
            var metrics = ReadRepeatedField(resource, Scopes).SelectMany(scope => ReadRepeatedField(scope, Metrics));
            foreach (var point in metrics.SelectMany(metric => ReadPoints(metric, resourceAttributes)))
            {
                yield return point;
            }
        }
    }

    private static IEnumerable<PushedPoint> ReadPoints(
        ByteString metric, List<(string Name, string Value)> resourceAttributes)
    {
        var name = FindLastField(metric, MetricName)?.Bytes.ToStringUtf8() ?? "";
        if (FindLastField(metric, Gauge, Sum) is not { } data)
        {
            return [new PushedPoint(name, Rises: false, Value: null, Attributes: [])];
        }

        var isCounter = data.Number == Sum
            && FindLastField(data.Bytes, Temporality)?.Bits == Cumulative
            && FindLastField(data.Bytes, IsMonotonic)?.Bits == 1;
        return ReadRepeatedField(data.Bytes, Points).Select(point =>
        {
            var attributes = ReadRepeatedField(point, PointAttributes).Select(ReadAttribute).Concat(resourceAttributes);
            return new PushedPoint(name, isCounter, ReadPointValue(point), attributes);
        });
    }

    private static double? ReadPointValue(ByteString point) => FindLastField(point, AsDouble, AsInteger) switch
    {
        { Number: AsDouble } number => BitConverter.UInt64BitsToDouble(number.Bits),
        { } integer => unchecked((long)integer.Bits),
        _ => null,
    };

    /// <summary>Reads a <c>KeyValue</c>. A value that is no string, boolean or number counts as empty.</summary>
    private static (string Name, string Value) ReadAttribute(ByteString pair)
    {
        var name = FindLastField(pair, AttributeKey)?.Bytes.ToStringUtf8() ?? "";
        var anyValue = FindLastField(pair, AttributeValue)?.Bytes ?? ByteString.Empty;
        if (FindLastField(anyValue, StringValue, BoolValue, IntegerValue, DoubleValue) is not { } field)
        {
            return (name, "");
        }

        var value = field.Number switch
        {
            StringValue => field.Bytes.ToStringUtf8(),
            BoolValue => field.Bits == 0 ? "false" : "true",
            IntegerValue => FormattableString.Invariant($"{unchecked((long)field.Bits)}"),
            _ => FormattableString.Invariant($"{BitConverter.UInt64BitsToDouble(field.Bits)}"),
        };
        return (name, value);
    }

    private static IEnumerable<ByteString> ReadRepeatedField(ByteString message, int number) =>
        ReadFields(message).Where(field => field.Number == number).Select(field => field.Bytes);

    /// <summary>In Protobuf, the last value of a field or a <c>oneof</c> wins.</summary>
    private static Field? FindLastField(ByteString message, params int[] numbers) =>
        ReadFields(message)
            .Where(field => numbers.Contains(field.Number))
            .Select(field => (Field?)field)
            .LastOrDefault();

    private static IEnumerable<Field> ReadFields(ByteString message)
    {
        using var input = message.CreateCodedInput();
        for (var tag = input.ReadTag(); tag != 0; tag = input.ReadTag())
        {
            var number = WireFormat.GetTagFieldNumber(tag);
            switch (WireFormat.GetTagWireType(tag))
            {
                case WireFormat.WireType.LengthDelimited:
                    yield return new Field(number, input.ReadBytes(), Bits: 0);
                    break;
                case WireFormat.WireType.Varint:
                    yield return new Field(number, ByteString.Empty, input.ReadUInt64());
                    break;
                case WireFormat.WireType.Fixed64:
                    yield return new Field(number, ByteString.Empty, input.ReadFixed64());
                    break;
                default:
                    input.SkipLastField();
                    break;
            }
        }
    }
}
