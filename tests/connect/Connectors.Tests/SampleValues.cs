using Milena.Connect.Api;
using Milena.Data.Integration.Tests.RoundTrips;

namespace Milena.Connectors.Tests;

/// <summary>The schema of one scalar Connect type, with boundary values and seeded random values.</summary>
internal sealed record SampleValues(Schema Schema, IReadOnlyList<object> Values)
{
    public static List<SampleValues> OfEachType(int seed) =>
    [
        .. Samples.Shapes.Values.Select(sample => sample.Shape)
            .Where(shape => shape.Kind < Kind.Enum)
            .Select(shape => Of(shape, seed)),
    ];

    private static SampleValues Of(Shape shape, int seed)
    {
        return shape.Kind switch
        {
            Kind.Boolean => As(Schema.Boolean, value => value),
            Kind.Int8 => As(Schema.Int8, value => (sbyte)(long)value),
            Kind.Int16 => As(Schema.Int16, value => (short)(long)value),
            Kind.Int32 => As(Schema.Int32, value => (int)(long)value),
            Kind.Int64 => As(Schema.Int64, value => value),
            Kind.Float => As(Schema.Float32, value => value),
            Kind.Double => As(Schema.Float64, value => value),
            Kind.Text => As(Schema.String, value => value),
            Kind.Bytes => As(Schema.Bytes, value => value),
            Kind.Decimal => As(LogicalTypes.DecimalSchema(shape.Scale), value => value),
            Kind.Date => As(LogicalTypes.DateSchema, value => WideTime.OfDays((int)(long)value).ToDate()),
            Kind.Time => As(
                LogicalTypes.TimeSchema,
                value =>
                    (long)value < Samples.MillisecondsPerDay ? new TimeOnly((long)value * 10_000) : (int)(long)value),
            _ => As(LogicalTypes.TimestampSchema, value => WideTime.OfMilliseconds((long)value).ToTimestamp()),
        };

        SampleValues As(Schema schema, Func<object, object> convert) =>
            new(schema.Optional(), [.. Samples.Of(shape, seed).Select(value => convert(value!))]);
    }
}
