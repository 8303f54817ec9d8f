using System.Text;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>Takes the timestamp of a record from one of its fields.</summary>
internal sealed class RecordClock(string name, DateNotations dates)
{
    private const long Year10000EpochMs = 253_402_300_800_000;

    /// <returns>Null if timestamps do not come from a field.</returns>
    /// <exception cref="DataException">There is no such field.</exception>
    public static RecordClock? Create(SchemaSettings schemas, Schema value)
    {
        if (schemas.TimestampField is not { } field)
        {
            return null;
        }

        if (value.FieldOf(field) is null)
        {
            var names = string.Join(", ", value.Fields.Select(known => known.Name));
            throw new DataException(
                $"There is no field '{field}', which {SchemaConfig.TimestampField} names. There are {names}.");
        }

        return new RecordClock(field, schemas.Dates);
    }

    /// <exception cref="DataException">The field has no time.</exception>
    public DateTimeOffset Read(Struct value) => value[name] switch
    {
        DateTime time => new DateTimeOffset(time, TimeSpan.Zero),
        DateOnly date => new DateTimeOffset(date, TimeOnly.MinValue, TimeSpan.Zero),
        long milliseconds and >= 0 and < Year10000EpochMs => DateTimeOffset.FromUnixTimeMilliseconds(milliseconds),
        string text when dates.TryParse(null, Encoding.UTF8.GetBytes(text), out var time) =>
            new DateTimeOffset(time, TimeSpan.Zero),
        string text => throw CreateFieldError($"'{text}', {dates.ExplainFailure(Encoding.UTF8.GetBytes(text))}"),
        null => throw CreateFieldError("no value, and that is no time."),
        var other => throw CreateFieldError($"'{other}', and that is no time."),
    };

    private DataException CreateFieldError(string problem) =>
        new($"the field '{name}', which {SchemaConfig.TimestampField} names, has {problem}");
}
