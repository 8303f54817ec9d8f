namespace Milena.Schemas;

/// <summary>
/// The common types of Google and Confluent that schemas may import without a reference. Only the types whose data can
/// be read and written are defined.
/// </summary>
internal static class ProtoCommonTypes
{
    private const string Google = """
        syntax = "proto3";
        package google.type;
        message Date { int32 year = 1; int32 month = 2; int32 day = 3; }
        message TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = 3; int32 nanos = 4; }
        message Decimal { string value = 1; }
        message Fraction { int64 numerator = 1; int64 denominator = 2; }
        message LatLng { double latitude = 1; double longitude = 2; }
        message Money { string currency_code = 1; int64 units = 2; int32 nanos = 3; }
        enum DayOfWeek { DAY_OF_WEEK_UNSPECIFIED = 0; MONDAY = 1; TUESDAY = 2; WEDNESDAY = 3; THURSDAY = 4; FRIDAY = 5; SATURDAY = 6; SUNDAY = 7; }
        enum Month {
          MONTH_UNSPECIFIED = 0; JANUARY = 1; FEBRUARY = 2; MARCH = 3; APRIL = 4; MAY = 5; JUNE = 6;
          JULY = 7; AUGUST = 8; SEPTEMBER = 9; OCTOBER = 10; NOVEMBER = 11; DECEMBER = 12;
        }
        """;

    private const string Confluent = """
        syntax = "proto3";
        package confluent.type;
        message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }
        """;

    private static readonly Lazy<ProtoTypes> Types = new(() => new ProtoTypes(
        ProtoParser.Parse(Google),
        new Dictionary<string, ProtoFile> { ["confluent"] = ProtoParser.Parse(Confluent) },
        isStrict: false));

    /// <param name="name">The full name, including the package.</param>
    public static ProtoType? Find(string name) => Types.Value.Find(name, scope: null);
}
