using Milena.Connect.Api;
using Milena.Connect.Runtime.Transforms;

namespace Milena.Connect.Integration.Tests.Runtime.Transforms;

public sealed class TimestampRangeTests
{
    /// <remarks>
    /// Nanoseconds overflow an int64 in the year 2262. Java's converter also saturates at that point.
    /// </remarks>
    [Theory]
    [InlineData("nanoseconds", long.MaxValue)]
    [InlineData("microseconds", 253402214400000000)]
    [InlineData("seconds", 253402214400)]
    public void A_far_future_timestamp_converts_to_Unix_time_without_wrapping_around(string precision, long expected)
    {
        using var transform = new TimestampConverterValue();
        transform.Start(
            transform.Config.Parse(
                new Dictionary<string, string?> { ["target.type"] = "unix", ["unix.precision"] = precision }));
        var nothing = new Dictionary<string, object?>();

        var record = transform.Apply(
            new SourceRecord(
                nothing,
                nothing,
                "orders",
                LogicalTypes.TimestampSchema,
                new DateTime(9999, 12, 31, 0, 0, 0, DateTimeKind.Utc)));

        Assert.Equal(expected, record.Value);
    }
}
