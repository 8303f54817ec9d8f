using Milena.Connect.Api;
using Milena.Patterns;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>
/// Formats and parses UTC times with a Java <c>SimpleDateFormat</c> pattern. Errors become Connect exceptions.
/// </summary>
internal sealed class TimeFormat
{
    private readonly string _format;
    private readonly DatePattern _pattern;

    /// <exception cref="ConfigException">The format is invalid.</exception>
    public TimeFormat(string format)
    {
        try
        {
            _format = format;
            _pattern = new DatePattern(format, DateDialect.SimpleDateFormat);
        }
        catch (FormatException e)
        {
            throw new ConfigException(e.Message);
        }
    }

    public string Format(DateTime utc) => _pattern.Format(new DateTimeOffset(utc.Ticks, TimeSpan.Zero));

    /// <exception cref="DataException">The text does not match the format.</exception>
    public DateTime Parse(string text)
    {
        if (!_pattern.TryReadSimple(text, out var utc))
        {
            throw new DataException($"'{text}' is not a time in the format {_format}.");
        }

        return utc;
    }
}
