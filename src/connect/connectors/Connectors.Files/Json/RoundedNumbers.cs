using System.Runtime.InteropServices;
using System.Text.Json;

namespace Milena.Connectors.Files;

/// <summary>Finds the first number of a JSON file that loses digits when it is read as a double.</summary>
internal sealed class RoundedNumbers
{
    private Example? _first;

    public IEnumerable<string> GetWarnings()
    {
        if (_first is not null)
        {
            yield return $"Numbers such as {_first.Quoted} are rounded to a FLOAT64. SpoolDirJsonSourceConnector keeps their digits in a field "
                + $"that {SchemaConfig.Value} declares as STRING.";
        }
    }

    /// <summary>Remembers the number if it is the first that loses digits.</summary>
    /// <param name="number">The number as it is written in the file.</param>
    /// <param name="value">The double that the number was parsed to.</param>
    /// <returns><paramref name="value"/>, unchanged.</returns>
    public double Check(JsonElement number, double value)
    {
        var text = JsonMarshal.GetRawUtf8Value(number);
        var end = text.IndexOfAny((byte)'e', (byte)'E');
        var mantissa = end >= 0 ? text[..end] : text;
        var isZero = !mantissa.ContainsAnyInRange((byte)'1', (byte)'9');
        if (_first is not null || isZero)
        {
            return value;
        }

        var keepsDigits = double.IsNormal(value) && NumberNotation.GetShapes(text).HasFlag(NumberShapes.Point);
        if (!keepsDigits)
        {
            _first = Example.Of(text, 0);
        }

        return value;
    }
}
