using System.Globalization;

namespace Milena.Connectors.Salesforce;

/// <summary>The last record that was read: its time, and its id, because many records may have the same time.</summary>
/// <param name="Id">Null to start with the first record at that time.</param>
internal sealed record QueryPosition(DateTimeOffset Time, string? Id)
{
    private const string TimeName = "SystemModstamp";
    private const string IdName = "Id";
    private const string Format = "yyyy-MM-dd'T'HH:mm:ss.fff'Z'";
    private const DateTimeStyles Utc = DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal;

    /// <returns>Null for no offset.</returns>
    /// <exception cref="ConnectException">The offset is invalid.</exception>
    public static QueryPosition? From(IReadOnlyDictionary<string, object?>? offset)
    {
        if (offset is not { Count: > 0 })
        {
            return null;
        }

        var id = offset.GetValueOrDefault(IdName) as string;
        var isIdValid = id is null || id.All(char.IsAsciiLetterOrDigit);
        var timeText = offset.GetValueOrDefault(TimeName) as string;
        if (!isIdValid || !DateTimeOffset.TryParse(timeText, CultureInfo.InvariantCulture, Utc, out var time))
        {
            throw new ConnectException(
                $$"""The offset of this connector is {"{{TimeName}}": "2026-01-31T12:00:00.000Z", "{{IdName}}": "003…"}. The id may be left out.""");
        }

        return new QueryPosition(time, id);
    }

    public static string FormatTime(DateTimeOffset time) =>
        time.UtcDateTime.ToString(Format, CultureInfo.InvariantCulture);

    public IReadOnlyDictionary<string, object?> ToOffset() =>
        new Dictionary<string, object?> { [TimeName] = FormatTime(Time), [IdName] = Id };

    /// <summary>The SOQL condition for the records after this one.</summary>
    public string ToCondition()
    {
        var time = FormatTime(Time);
        if (Id is null)
        {
            return $"SystemModstamp >= {time}";
        }

        return $"(SystemModstamp > {time} OR (SystemModstamp = {time} AND Id > '{Id}'))";
    }
}
