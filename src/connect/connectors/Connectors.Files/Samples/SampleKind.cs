using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>Makes records of one kind.</summary>
/// <param name="KeyField">The field that is also the key; null for none.</param>
/// <param name="Make">
/// Makes the values of all fields from the record's number, which begins at 0. The same number and random seed give the
/// same values.
/// </param>
internal sealed record SampleKind(Schema Schema, string? KeyField, Func<long, Random, object?[]> Make)
{
    public static SampleKind Of(string name, string keyField, Field[] fields, Func<long, Random, object?[]> make) =>
        new(Schema.OfStruct(name, fields), keyField, make);

    public Struct MakeRecord(long number, Random random)
    {
        var values = Make(number, random);
        var record = new Struct(Schema);
        for (var i = 0; i < values.Length; i++)
        {
            record[Schema.Fields[i].Name] = values[i];
        }

        return record;
    }
}

/// <summary>Shorthands for the fields and random values of samples.</summary>
internal static class SampleParts
{
    private const int DaysOfYear = 365;

    private static readonly DateTime YearStart = new(2025, 1, 1, 0, 0, 0, DateTimeKind.Utc);

    public static Field Int(string name) => new(name, Schema.Int32);

    public static Field Long(string name) => new(name, Schema.Int64);

    public static Field Double(string name) => new(name, Schema.Float64);

    public static Field Text(string name) => new(name, Schema.String);

    public static Field Date(string name) => new(name, LogicalTypes.DateSchema);

    public static Field Time(string name) => new(name, LogicalTypes.TimestampSchema);

    public static T Pick<T>(this Random random, params IReadOnlyList<T> from) => from[random.Next(from.Count)];

    /// <summary>A random number between two bounds, both inclusive.</summary>
    public static int Between(this Random random, int least, int greatest) => random.Next(least, greatest + 1);

    public static string Letters(this Random random, string alphabet, int count) =>
        string.Create(count, (random, alphabet), static (text, state) =>
        {
            foreach (ref var letter in text)
            {
                letter = state.alphabet[state.random.Next(state.alphabet.Length)];
            }
        });

    public static string IpAddress(this Random random) =>
        $"{random.Between(1, 223)}.{random.Next(256)}.{random.Next(256)}.{random.Between(1, 254)}";

    /// <summary>Evenly spaced times from the start of the sample year.</summary>
    public static DateTime TimeAtStep(long number, int milliseconds) =>
        YearStart.AddMilliseconds(number * milliseconds);

    public static long EpochMs(DateTime time) => new DateTimeOffset(time).ToUnixTimeMilliseconds();

    /// <summary>A random time in the sample year, in milliseconds since 1970.</summary>
    public static long TimeMs(this Random random) =>
        EpochMs(TimeAtStep(random.NextInt64(DaysOfYear * TimeSpan.MillisecondsPerDay), 1));

    public static DateOnly Day(this Random random) => DateOnly.FromDateTime(YearStart).AddDays(random.Next(DaysOfYear));
}
